// Names of the segments of a write-ahead log.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/ids.h"

namespace keelson::wal {

// "%016x-%016x.wal": the sequence number, and the index of the first entry that the segment may
// hold.
struct SegmentName {
  uint64_t sequence = 0;
  Index first;
  std::string text() const;
  friend bool operator==(const SegmentName&, const SegmentName&) = default;
};

// False for other files (N.tmp, *.broken).
bool parse_segment_name(std::string_view name, SegmentName& out);

// The segments among `names`, ascending. DataLoss for a gap between the sequence numbers.
// `from`: the first index wanted. Earlier segments are left out, unless they are needed to verify
// the first one.
absl::Status pick_segments(const std::vector<std::string>& names, Index from,
                           std::vector<SegmentName>& out);

}  // namespace keelson::wal
