// Brings the stored keyring in line with a configuration file. This is the only code that decides
// which seeds exist, which KEKs wrap them, and what they encrypt. It guarantees:
//
//   - A file that can decrypt no stored copy of some seed changes nothing.
//   - A seed has a copy for every KEK that is listed for its resources, until no live instance
//     lists that KEK.
//   - A new seed is used only if every live instance lists its primary KEK.
//   - An encrypted prefix becomes plaintext only if `identity` is first for it.
//   - While live instances disagree on the first providers, encryption is only ever added.
//
// Both functions may block on KMS plugins, and do no other I/O. Thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::crypt {

struct ReconcileOptions {
  std::vector<InstanceKeys> peers = {};  // the other live instances
  int64_t now_ms = 0;                    // shown by `status`; decides nothing
  bool new_file = false;                 // it must decrypt every seed, even unwrapped ones
  bool rotate = false;                   // replace every seed in use
  bool reencrypt = false;                // plaintext was found: rewrite the stored data
  // For a legacy keyring: prefixes with encrypted data that the file does not list.
  std::set<std::string> unlisted = {};
  // Those of Keys::retained() under which nothing is stored.
  std::set<std::string> vacant = {};
};

// Changes `keyring`, which must be stored durably before the result is used, and discarded after an
// error. `previous` supplies the seeds that are already unwrapped. A change that has to wait is not
// an error: see Keys::postponed().
absl::StatusOr<Keys> reconcile(const ConfiguredKeys& configured, const Keys& previous,
                               const ReconcileOptions& options, Keyring& keyring);

// Unwraps `keyring` without changing it. Calls only Decrypt, for the seeds that `previous` lacks.
absl::StatusOr<Keys> unwrap_keyring(const ConfiguredKeys& configured, const Keys& previous,
                                    const Keyring& keyring);

}  // namespace keelson::crypt
