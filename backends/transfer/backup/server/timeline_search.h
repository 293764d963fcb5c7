// Finds the timeline that a member should continue. The calls block on the destination.
#pragma once

#include <string>
#include <vector>

#include "backends/transfer/backup/server/ownership.h"

namespace keelson::backup {

absl::StatusOr<SearchResult> search_timelines(const Context& context, LocalHistory& history,
                                              Ownership& ownership, const SearchScope& scope);

// The timelines that the store at `location` is on or has left, and that no other has taken over.
absl::StatusOr<std::vector<Tip>> own_timelines(const Context& context, const std::string& location);

// The timeline that `keelson restore` created this store from; "" if none.
absl::StatusOr<std::string> restored_from(const Context& context);

}  // namespace keelson::backup
