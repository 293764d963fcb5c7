// Finds the timeline that a member should continue. The calls block on the destination.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backends/transfer/backup/server/ownership.h"

namespace keelson::backup {

struct SearchScope {
  // Which timelines are found although they may be of a copy of this store.
  enum class Unconfirmed : uint8_t { kNone, kWrittenByPeer, kAll };

  std::string after;                       // older timelines are skipped; "": none is
  const std::set<std::string>& abandoned;  // these are skipped too
  Unconfirmed unconfirmed;
};

struct SearchResult {
  std::optional<Tip> found;  // the newest one that holds a prefix of this history
  Parent previous;           // otherwise this store's last one, if its last revision is compacted
  bool undecided = false;    // one may be this cluster's, but its last revision is compacted
  absl::Status denied;       // one may be, but permission to read it was denied
  std::vector<std::string> older;  // this cluster's timelines before SearchScope::after
};

absl::StatusOr<SearchResult> search_timelines(const Context& context, LocalHistory& history,
                                              const Ownership& ownership, const SearchScope& scope);

// The timelines that the store at `location` is on or has left, and that no other has taken over.
absl::StatusOr<std::vector<Tip>> own_timelines(const Context& context, const std::string& location);

// The timeline that `keelson restore` created this store from; "" if none.
absl::StatusOr<std::string> restored_from(const Context& context);

}  // namespace keelson::backup
