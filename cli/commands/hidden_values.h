// Which values `keelson history --diff` hides: those that the console hides, and all if the source
// does not tell which those are. Main thread only.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "backends/transfer/history/change_log.h"
#include "cli/commands/past_access.h"

namespace keelson::cli {

class HiddenValues {
 public:
  // Reads all changes from `options.since` on. A value stays confidential even if it was written
  // before its encryption began, which only a later change or full backup shows.
  absl::Status find(const FlagValues& flags, PastSource source, PastAccess& access,
                    const history::HistoryOptions& options);

  // REQUIRES: find() succeeded, and the row has values.
  bool hides(const history::Row& row) const;

 private:
  bool hides_all_ = false;
  std::optional<crypt::Configuration> store_keys_;
  // Not keys, whose number would grow with the changes.
  std::set<std::string, std::less<>> directories_;
};

}  // namespace keelson::cli
