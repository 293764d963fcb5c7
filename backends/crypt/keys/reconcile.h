// Brings the stored keyring in line with a configuration file. This is the only code that decides
// which seeds exist, which keys can open them, and what they encrypt. It guarantees:
//
//   - A file that opens no stored copy of some seed changes nothing.
//   - A seed has a copy for every key that is listed for its resources, until no live instance
//     lists that key.
//   - A new seed is used only if every live instance lists its primary key.
//   - An encrypted prefix becomes plaintext only if `identity` is first for it.
//   - While live instances disagree on the first providers, encryption is only ever added.
//   - A legacy keyring stays as it is while an instance of an earlier release is live.
//
// Both functions may block on KMS plugins, and do no other I/O. Thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/crypt/keys/keys.h"

namespace keelson::crypt {

struct ReconcileOptions {
  std::vector<InstanceKeys> peers = {};  // the other live instances
  int64_t now_ms = 0;                    // shown by `status`; decides nothing
  bool new_file = false;                 // it must decrypt every seed, also those already open
  bool rotate = false;                   // replace every seed in use
  bool reencrypt = false;                // plaintext was found: rewrite the stored data
  // Of a legacy keyring: prefixes with encrypted data that the file does not name.
  std::set<std::string> unlisted = {};
  // Those of Keys::retained() under which nothing is stored.
  std::set<std::string> vacant = {};
};

// Changes `keyring`, which must be stored durably before the result is used, and discarded after an
// error. `previous` supplies the seeds that are already open. What cannot be done yet is no error:
// see Keys::postponed().
absl::StatusOr<Keys> reconcile(const KeyRing& ring, const Keys& previous,
                               const ReconcileOptions& options, SeedBook& keyring);

// Opens `keyring` as it is. Needs Decrypt only, and only for the seeds that `previous` lacks.
absl::StatusOr<Keys> open_keyring(const KeyRing& ring, const Keys& previous,
                                  const SeedBook& keyring);

}  // namespace keelson::crypt
