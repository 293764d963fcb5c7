// Opens the backups that a command's flags name. Main thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "backends/transfer/backup/reader/backup_reader.h"
#include "cli/commands/flags.h"
#include "cli/commands/progress_line.h"
#include "cli/commands/runtime.h"

namespace keelson::cli {

// That of --backup-url or ETCD_BACKUP_URL, or "".
std::string backup_url(const FlagValues& flags);
// From --encryption-config and --encryption-prefix.
crypt::KeyManagerOptions encryption_options(const FlagValues& flags);

class BackupAccess {
 public:
  // Reads --backup-url and, if `with_keys`, --encryption-config and --encryption-prefix. Does not
  // contact the destination. `keeps_snapshot` is that of backup::ReaderOptions.
  absl::Status open(const FlagValues& flags, bool with_keys, bool keeps_snapshot = false);
  // For a command that reads something else this time. There is then no reader().
  absl::Status open_without_backup();

  // All REQUIRE: one of those succeeded.
  Runtime& runtime() { return runtime_; }
  backup::BackupReader& reader() { return *reader_; }
  ProgressLine& progress() { return *progress_; }
  // `status` with the URL as its context, after erasing the progress line.
  absl::Status finish(const absl::Status& status);
  // A backup::ProgressFn.
  void show_progress(const std::string& what, uint64_t done, uint64_t total);

 private:
  Runtime runtime_;
  std::string url_;
  std::unique_ptr<objects::ObjectStore> objects_;
  std::optional<ProgressLine> progress_;
  std::string last_step_;  // of show_progress()
  std::optional<backup::BackupReader> reader_;
};

}  // namespace keelson::cli
