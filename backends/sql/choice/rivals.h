// The table of the rule (rule.h) by which an address becomes a rival, and stops being one. Pure.
#pragma once

#include "backends/sql/choice/copies.h"

namespace keelson::sql::rule {

// Updates Memory::rivals and Memory::writable_since after `choice` was made among `copies`.
void track_rivals(Memory& memory, const Situation& situation, const Copies& copies,
                  const Choice& choice);

}  // namespace keelson::sql::rule
