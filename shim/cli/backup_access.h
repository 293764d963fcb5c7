// Opens the backups that a command's flags name. Main thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "backends/transfer/backup/restore/backup_reader.h"
#include "shim/cli/flags.h"
#include "shim/cli/progress_line.h"
#include "shim/cli/runtime.h"

namespace keelson::cli {

class BackupAccess {
 public:
  // Reads --backup-url and, if `with_keys`, --encryption-config and --encryption-prefix. Does not
  // contact the destination.
  absl::Status open(const FlagValues& flags, bool with_keys);

  // All REQUIRE: open() succeeded.
  Runtime& runtime() { return runtime_; }
  backup::BackupReader& reader() { return *reader_; }
  ProgressLine& progress() { return *progress_; }
  // `status` with the URL as its context, after erasing the progress line.
  absl::Status finish(const absl::Status& status);

 private:
  void show_progress(const std::string& what, uint64_t done, uint64_t total);

  Runtime runtime_;
  std::string url_;
  std::unique_ptr<objects::ObjectStore> objects_;
  std::optional<ProgressLine> progress_;
  std::optional<backup::BackupReader> reader_;
};

}  // namespace keelson::cli
