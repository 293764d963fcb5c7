#include "raft/wal/segment.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/text.h"

namespace keelson::wal {

std::string SegmentName::text() const {
  return base::hex16(sequence) + "-" + base::hex16(first.value()) + ".wal";
}

bool parse_segment_name(std::string_view name, SegmentName& out) {
  if (name.size() != 37 || name[16] != '-' || name.substr(33) != ".wal") return false;
  const auto sequence = base::parse_number<uint64_t>(name.substr(0, 16), 16);
  const auto first = base::parse_number<uint64_t>(name.substr(17, 16), 16);
  if (!sequence || !first) return false;
  out.sequence = *sequence;
  out.first = Index(*first);
  return out.text() == name;  // in lower case
}

absl::Status pick_segments(const std::vector<std::string>& names, Index from,
                           std::vector<SegmentName>& out) {
  std::vector<SegmentName> all;
  for (const std::string& name : names) {
    SegmentName segment;
    if (parse_segment_name(name, segment)) all.push_back(segment);
  }
  std::sort(all.begin(), all.end(),
            [](const SegmentName& a, const SegmentName& b) { return a.sequence < b.sequence; });
  size_t start = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i].first <= from) start = i;
    if (i == 0) continue;
    if (all[i].sequence != all[i - 1].sequence + 1) {
      return absl::DataLossError("a segment of the write-ahead log is missing between " +
                                 all[i - 1].text() + " and " + all[i].text() +
                                 ": put it back, or replace or restore the member");
    }
  }
  // A first index fails to rise when a leader has replaced uncommitted entries, but also in a copy
  // of a segment under the next number, which would hide the rest. The checksum chain tells which.
  while (start > 0 && all[start].first <= all[start - 1].first) --start;
  out.assign(all.begin() + static_cast<std::ptrdiff_t>(std::min(start, all.size())), all.end());
  return absl::OkStatus();
}

}  // namespace keelson::wal
