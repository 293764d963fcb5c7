#include "cli/commands/backup_access.h"

#include "backends/transfer/objects/open.h"
#include "cli/commands/store_flags.h"
#include "shim/os/process.h"

namespace keelson::cli {

std::string backup_url(const FlagValues& flags) {
  return flags.is_set("backup-url") ? flags.text("backup-url")
                                    : process_environment("ETCD_BACKUP_URL");
}

crypt::KeyManagerOptions encryption_options(const FlagValues& flags) {
  return {.file = flags.text("encryption-config"),
          .storage_prefix = flags.text("encryption-prefix")};
}

absl::Status BackupAccess::open_without_backup() {
  KEELSON_RETURN_IF_ERROR(runtime_.start());
  progress_.emplace(runtime_.base().clock);
  return absl::OkStatus();
}

absl::Status BackupAccess::open(const FlagValues& flags, bool with_keys, bool keeps_snapshot) {
  url_ = backup_url(flags);
  if (url_.empty()) return usage_error("--backup-url is required");
  if (const absl::Status status = objects::check_url(url_); !status.ok())
    return usage_error("--backup-url: " + base::error_text(status));
  KEELSON_RETURN_IF_ERROR(open_without_backup());
  KEELSON_ASSIGN_OR_RETURN(objects_, objects::open_store(url_, runtime_.base(), os::find_variable));
  backup::ReaderOptions options;
  options.keeps_snapshot = keeps_snapshot;
  if (with_keys) options.encryption = encryption_options(flags);
  if (std::string directory = process_environment("TMPDIR"); !directory.empty())
    options.temp_dir = std::move(directory);
  options.progress = std::bind_front(&BackupAccess::show_progress, this);
  options.kms = runtime_.parts().kms;
  reader_.emplace(*objects_, runtime_.base(), std::move(options));
  return absl::OkStatus();
}

void BackupAccess::show_progress(const std::string& what, uint64_t done, uint64_t total) {
  if (total == 0) return;
  // An undo repeats a step for each object that it is given.
  const bool begins_new_step = done == 0 && what != last_step_;
  last_step_ = what;
  if (progress_->due() || begins_new_step)
    progress_->show(what + ":" + progress_->bar(done, total));
}

absl::Status BackupAccess::finish(const absl::Status& status) {
  progress_->end();
  return url_.empty() ? status : base::with_context(url_, status);
}

}  // namespace keelson::cli
