// Keeps an instance with an outdated keyring, such as one that was paused during a rotation, from
// writing. A row of `etcd_rows` holds the mark of the stored rules and changes in the transaction
// that changes them. Every transaction that writes values compares it with the writer's own mark.
// That table exists in every schema version, so instances without keys are checked as well.
//
// The functions use the caller's session, on its thread.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "backends/sql/driver/session.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::sql {

// The bucket of that row, which is its only one.
inline constexpr std::string_view kFenceBucket = "keyring";

// What the row holds while `keys` are current. No row counts as "".
std::string_view fence_of(const crypt::Keys& keys);

// kStaleKeyring unless the row holds `fence`.
absl::Status check_fence(Session& session, std::string_view fence);

// kStaleKeyring unless `keys` may write.
// REQUIRES: the open transaction holds Session::lock() or the lock of the log's head.
absl::Status check_keyring(Session& session, const crypt::Keys& keys);

// Makes the row match `keyring`; writes nothing if it does. REQUIRES: Session::lock() is held.
absl::Status update_fence(Session& session, const crypt::Keyring& keyring);

}  // namespace keelson::sql
