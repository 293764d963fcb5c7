// The way of a part of the store into the log.
#pragma once

#include <functional>

#include "api/base/done.h"
#include "api/model/requests.h"
#include "api/model/store.h"

namespace keelson::store {

// Thread-safe. `done` comes on any thread, before the store has stopped at the latest.
using Propose = std::function<void(model::Command command, base::Done<model::Reply> done)>;
// Likewise, but refused unless this process leads in that term.
using ProposeAsLeader =
    std::function<void(model::Command command, Term term, base::Done<model::Reply> done)>;

}  // namespace keelson::store
