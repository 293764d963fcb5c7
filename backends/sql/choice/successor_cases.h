// The main table of the rule (rule.h): which copy of the store is used, and when. Pure.
#pragma once

#include "backends/sql/choice/copies.h"

namespace keelson::sql::rule {

// Home, if it accepts writes and is no former primary; otherwise null.
const Copy* find_working_home(const Memory& memory, const Copies& copies);

// `copies` are those of `store`, in the order of distinct_servers().
// REQUIRES: Memory::home_away_since is set unless there is a working home.
Choice choose_among_copies(const Memory& memory, const Situation& situation, const Copies& copies,
                           ClusterId store);

}  // namespace keelson::sql::rule
