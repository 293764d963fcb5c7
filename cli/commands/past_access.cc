#include "cli/commands/past_access.h"

#include "api/base/shell.h"
#include "api/kubernetes/keys.h"
#include "cli/commands/store_access.h"
#include "cli/undo/past/backup_past.h"
#include "cli/undo/past/server_past.h"
#include "cli/undo/past/snapshot_past.h"
#include "shim/client/etcd_channel.h"

namespace keelson::cli {

absl::StatusOr<PastSource> choose_past_source(const FlagValues& flags) {
  if (flags.is_set("snapshot")) {
    if (flags.is_set("backup-url") || flags.is_set("timeline"))
      return usage_error("--snapshot cannot be used with --backup-url or --timeline");
    return PastSource::kSnapshot;
  }
  if (flags.is_set("backup-url") || !backup_url(flags).empty()) return PastSource::kBackup;
  if (flags.is_set("timeline")) return usage_error("--timeline requires --backup-url");
  return PastSource::kServer;
}

std::string storage_root(const FlagValues& flags) {
  return kubernetes::storage_root(
      flags.text(flags.is_set("etcd-prefix") ? "etcd-prefix" : "encryption-prefix"));
}

std::string connection_flags(const FlagValues& flags) {
  std::string out;
  for (const std::string name :
       {"backup-url", "encryption-config", "encryption-prefix", "encryption-provider-config",
        "etcd-prefix", "endpoints", "endpoint", "cacert", "cert", "key", "controllers-stopped"}) {
    if (flags.is_set(name)) out += base::shell_flag(name, flags.text(name));
  }
  for (const std::string& key : flags.all("api-server-has-key"))
    out += base::shell_flag("api-server-has-key", key);
  const std::string user = flags.text("user");
  if (!user.empty()) out += base::shell_flag("user", user.substr(0, user.find(':')));
  return out;
}

absl::StatusOr<crypt::Configuration> read_configuration_flag(const FlagValues& flags,
                                                             const std::string& name,
                                                             const std::string& root,
                                                             base::FileSystem& files) {
  crypt::Wiped text;
  crypt::Configuration out;
  absl::Status status = crypt::read_configuration_file(files, flags.text(name), text);
  if (status.ok()) status = crypt::read_configuration(text.text, root, out);
  KEELSON_RETURN_IF_ERROR(base::with_context("--" + name + " " + flags.text(name), status));
  return out;
}

absl::Status PastAccess::open(const FlagValues& flags, const Options& options) {
  if (options.server) {
    KEELSON_ASSIGN_OR_RETURN(target_, endpoint_target(flags, *options.server));
  }
  KEELSON_RETURN_IF_ERROR(options.source == PastSource::kBackup
                              ? backups_.open(flags, true, options.reads_again)
                              : backups_.open_without_backup());
  const migrate::Parts parts = backups_.runtime().parts();
  KEELSON_RETURN_IF_ERROR(configure_access(limits_, {}));
  if (options.server) server_.emplace(client::dial_to(target_), parts.clock);
  if (flags.is_set("encryption-provider-config")) {
    KEELSON_ASSIGN_OR_RETURN(api_server_keys_,
                             read_configuration_flag(flags, "encryption-provider-config",
                                                     storage_root(flags), parts.files));
  }
  std::vector<std::string> confirmed_keys;
  if (flags.is_set("api-server-has-key")) {
    KEELSON_RETURN_IF_ERROR(reject_empty_values(flags, {"api-server-has-key"}));
    confirmed_keys = flags.all("api-server-has-key");
  }
  values_.emplace(api_server_keys_ ? &*api_server_keys_ : nullptr, std::move(confirmed_keys));
  return open_past(flags, options);
}

absl::Status PastAccess::open_past(const FlagValues& flags, const Options& options) {
  if (options.source == PastSource::kServer) {
    past_ = undo::make_server_past(*server_, options.server_prefix);
  } else if (options.source == PastSource::kBackup) {
    past_ = undo::make_backup_past(backups_.reader(), {.timeline = flags.text("timeline"),
                                                       .timeline_of = options.timeline_of});
  } else {
    KEELSON_ASSIGN_OR_RETURN(
        past_, undo::open_snapshot_past(flags.text("snapshot"), flags.boolean("skip-hash-check"),
                                        encryption_options(flags), backups_.runtime().parts()));
  }
  return absl::OkStatus();
}

std::unique_ptr<migrate::State> PastAccess::make_state() {
  return migrate::make_state(limits_, backups_.runtime().parts(),
                             report_progress(backups_.progress()), false);
}

}  // namespace keelson::cli
