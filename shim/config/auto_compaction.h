// What --auto-compaction-mode and --auto-compaction-retention come to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/clock.h"

namespace keelson::config {

// At most one of the two is above 0; both 0: no compaction by itself.
struct AutoCompaction {
  base::Duration period{0};  // history of this length is kept
  int64_t revisions = 0;     // that many revisions are kept
};

// Reads the pair as etcd does: a bare number is hours in the mode "periodic" and revisions in the
// mode "revision"; anything else is a duration. Returns "" or what is wrong.
std::string parse_auto_compaction(std::string_view mode, std::string_view retention,
                                  AutoCompaction& out);

}  // namespace keelson::config
