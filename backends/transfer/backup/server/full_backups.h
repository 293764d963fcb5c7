// Takes full backups and checks the newest restore point. The functions block on the destination,
// and only ever touch the given timeline. Thread-safe.
#pragma once

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/server/timeline_writer.h"

namespace keelson::backup {

// Uploads the published state, encrypted as it is at rest, reads it back and writes its manifest.
// It is dated after the head and after `previous`, even if the clock has been set back.
absl::StatusOr<FullEntry> take_full_backup(const Context& context, const Tip& tip,
                                           absl::Time previous);

struct Damage {
  absl::Status status;           // names the file
  std::optional<FullName> full;  // if that belongs to this full backup
};

// Checks the files that a restore of the newest point reads: that all are listed and, with
// `content`, that they are intact. Cancelled once `proceed` returns false.
absl::StatusOr<Damage> check_newest_point(const Context& context, const std::string& timeline,
                                          bool content, absl::FunctionRef<bool()> proceed);

}  // namespace keelson::backup
