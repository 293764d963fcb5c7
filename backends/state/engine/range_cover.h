// Whether the key ranges that a user was granted permit a requested range, by etcd's rules. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/key_range.h"

namespace keelson::engine {

// A union of key ranges.
class RangeSet {
 public:
  struct Interval {
    std::string begin, end;  // `end` is exclusive; empty for the end of the key space
  };

  RangeSet() = default;
  explicit RangeSet(std::vector<model::KeyRange> ranges);

  // The largest interval of the set that contains `key`, or null.
  const Interval* find(std::string_view key) const;

 private:
  std::vector<Interval> intervals_;  // ascending, with gaps between them
};

// True if the union of `granted` contains `requested`. REQUIRES: `requested` is not empty().
bool covers(std::span<const RangeSet* const> granted, const model::KeyRange& requested);

// etcd's verdict for a range whose end is at or below its key.
// REQUIRES: `granted` is in the order of the user's roles and of each role's permissions.
bool covers_inverted(std::span<const model::KeyRange> granted, const model::KeyRange& requested);

}  // namespace keelson::engine
