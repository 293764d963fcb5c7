// What `history`, `undo` and `restore` into a running store share: the source of the past that
// their flags name, the server, and the keys of kube-apiserver. Main thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "backends/transfer/history/entry.h"
#include "cli/commands/backup_access.h"
#include "cli/commands/endpoint.h"
#include "cli/migrate/migrate.h"
#include "cli/undo/live/server.h"
#include "cli/undo/past/past.h"

namespace keelson::cli {

enum class PastSource : uint8_t { kBackup, kSnapshot, kServer };
// By --snapshot, --backup-url and ETCD_BACKUP_URL. Errors are usage errors.
absl::StatusOr<PastSource> choose_past_source(const FlagValues& flags);

// kube-apiserver's --etcd-prefix, from kubernetes::storage_root().
std::string storage_root(const FlagValues& flags);

// The flags with which a further command reaches the same backup and server, for a shell. Each
// begins with a space. Passwords are left out.
std::string connection_flags(const FlagValues& flags);

// Reads the EncryptionConfiguration that the flag `name` gives, for resources below `root`.
absl::StatusOr<crypt::Configuration> read_configuration_flag(const FlagValues& flags,
                                                             const std::string& name,
                                                             const std::string& root,
                                                             base::FileSystem& files);

class PastAccess {
 public:
  struct Options {
    PastSource source = PastSource::kBackup;
    std::optional<EndpointUse> server = std::nullopt;  // needed for PastSource::kServer
    backup::Target timeline_of = {};                   // see undo::BackupPastOptions
    std::string server_prefix = {};                    // see undo::make_server_past()
    bool reads_again = false;                          // keeps the copy of a full backup for that
  };
  // May prompt for a password. Contacts neither the server nor the backup's destination.
  absl::Status open(const FlagValues& flags, const Options& options);

  // All REQUIRE: open() succeeded.
  BackupAccess& backups() { return backups_; }
  undo::Past& past() { return *past_; }
  const history::ValueReader& values() const { return *values_; }
  // These REQUIRE: Options::server.
  undo::Server& server() { return *server_; }
  const client::Target& target() const { return target_; }
  // An empty state that keeps within this process's memory.
  std::unique_ptr<migrate::State> make_state();

 private:
  absl::Status open_past(const FlagValues& flags, const Options& options);

  BackupAccess backups_;
  migrate::Options limits_;
  client::Target target_;
  std::optional<undo::Server> server_;
  std::optional<crypt::Configuration> api_server_keys_;
  std::optional<history::ValueReader> values_;
  std::unique_ptr<undo::Past> past_;
};

}  // namespace keelson::cli
