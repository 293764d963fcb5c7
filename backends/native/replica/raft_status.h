// What the log thread tells all others. It is published as one value, so its fields belong
// together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "api/base/ids.h"

namespace keelson::native {

struct RaftStatus {
  Index last;
  Index delivered;  // the last committed entry that the store got, or a repair withheld
  uint64_t unsynced_entries = 0;  // that Raft has and the WAL lacks
  Term term;
  MemberId leader;  // as the node reports it; 0 if unknown
  // Set while this member is the only one. Everything that others may have acknowledged lies at or
  // before this index.
  std::optional<Index> alone_since;
  bool disk_full = false;
  bool paused = false;          // by a repair: the store gets no entries, and requests are refused
  size_t connected_voters = 0;  // including this member; 0 without a network
};

}  // namespace keelson::native
