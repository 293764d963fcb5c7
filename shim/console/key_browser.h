// The routes of the key browser. They read this member's own state, so they need no leader. Keys
// are written as diagnostics::printable() writes them, in parameters too. Thread-safe; the calls
// take milliseconds or more, so they do not belong on an I/O thread.
#pragma once

#include <string>

#include "api/model/store.h"
#include "backends/storage/crypt/keys/keys.h"
#include "shim/console/messages.h"

namespace keelson::console {

// One page of what is directly below ?prefix, starting at ?from: keys, and directories, which end
// at the next slash. The cost does not depend on how many keys a directory has.
JsonOrError list_keys(model::Store& store, const http::Query& query);

// The same for the keys that are deleted and whose last value is not compacted. A page walks the
// index below ?prefix at most once, and reads no value.
JsonOrError list_deleted_keys(model::Store& store, const http::Query& query);

// One page of the versions and deletions of ?key up to ?revision, newest first, without values.
JsonOrError list_versions(model::Store& store, const http::Query& query);

// The value of ?key at ?revision, if value_policy.h permits it. With ?compare, its changes since
// that revision instead, if both values are permitted. No other route returns values.
JsonOrError read_value(model::Store& store, const crypt::Keys& keys, const http::Query& query);

}  // namespace keelson::console
