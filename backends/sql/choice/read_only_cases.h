// The table of the rule (rule.h) for a store of which no copy accepts writes. Pure.
//
// A primary with a full disk looks like one that was fenced off, and like a logical replica. No
// takeover or bump can be recorded on any of them, so nothing but evidence makes one usable,
// however long the others stay away (guarantee 4).
#pragma once

#include "backends/sql/choice/copies.h"

namespace keelson::sql::rule {

// Uses the first read-only primary that is beyond doubt, or refuses. `copies` are those of `store`.
// REQUIRES: none of them is writable.
Choice choose_read_only(const Memory& memory, const Situation& situation, const Copies& copies,
                        ClusterId store);

}  // namespace keelson::sql::rule
