// Reads every file that a restore point needs. Blocks; one thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "backends/transfer/backup/reader/backup_reader.h"

namespace keelson::backup {

struct Verification {
  size_t fulls = 0, segments = 0;     // that are intact
  size_t not_decrypted = 0;           // of those: encrypted, and the reader has no keys
  std::vector<std::string> problems;  // each names a damaged or missing file, or a missing key
  std::vector<std::string> notes;     // gaps in the archive, and unfinished full backups
};

// Fails only if the destination or the temporary directory does.
absl::StatusOr<Verification> verify_timelines(BackupReader& reader,
                                              std::span<const Timeline> timelines);

}  // namespace keelson::backup
