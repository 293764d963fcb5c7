// Maintains the wrapped copies of DEK seeds. A copy is stored only after its key has decrypted it,
// and erased only after a remaining copy has been decrypted. Nothing is cached, so every operation
// may block on a KMS plugin. One thread.
#pragma once

#include <map>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/crypt/keys/key.h"

namespace keelson::crypt {

// Whether `copy` was made for `key`: for a KMS plugin, the same name at the same endpoint.
bool owns(const Key& key, const WrappedCopy& copy);

// Decrypts any copy with a key of `ring`. Local keys go first, so that an absent plugin delays
// nothing that can do without it. The error names the missing or failing keys.
absl::StatusOr<Secret> unwrap_any(const KeyRing& ring, const WrappedSeed& seed);

// Lives for one update of the keyring, in which a key that failed to wrap is not tried again.
class SeedCopies {
 public:
  // Both outlive it. `peers` are the other live instances.
  SeedCopies(const KeyRing& ring, const std::vector<InstanceKeys>& peers)
      : ring_(ring), peers_(peers) {}

  // Makes sure that `seed`, whose plaintext is `secret`, has a current copy for `key`.
  absl::Status add(Key& key, const Secret& secret, WrappedSeed& seed);
  // Makes `key` the primary one, if it decrypts its copy now. REQUIRES: add() succeeded.
  static absl::Status promote(Key& key, WrappedSeed& seed);
  // Erases the copies that no live instance needs, and returns whether there were any.
  absl::StatusOr<bool> prune(WrappedSeed& seed) const;

 private:
  const KeyRing& ring_;
  const std::vector<InstanceKeys>& peers_;
  std::map<const Key*, absl::Status> failed_;
};

}  // namespace keelson::crypt
