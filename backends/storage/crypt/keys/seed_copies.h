// Maintains the wrapped copies of DEK seeds. A copy is stored only after its KEK has decrypted it,
// and erased only after a remaining copy has been decrypted. Nothing is cached, so every operation
// may block on a KMS plugin. Not thread-safe.
#pragma once

#include <map>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/storage/crypt/keys/key.h"

namespace keelson::crypt {

// Whether `copy` was made for `key`: for a KMS plugin, the same name at the same endpoint.
bool owns(const Kek& key, const WrappedCopy& copy);

// Decrypts any copy with a configured KEK. Local KEKs are tried first, so that an unreachable
// plugin causes no avoidable delay. The error names the missing or failing KEKs.
absl::StatusOr<Secret> unwrap_any(const ConfiguredKeys& configured, const WrappedSeed& seed);

// Lives for one update of the keyring, during which a KEK that failed to wrap is not retried.
class SeedCopies {
 public:
  // Both must outlive this object. `peers` are the other live instances.
  SeedCopies(const ConfiguredKeys& configured, const std::vector<InstanceKeys>& peers)
      : configured_(configured), peers_(peers) {}

  // Makes sure that `seed`, whose plaintext is `secret`, has a current copy for `key`.
  absl::Status add(Kek& key, const Secret& secret, WrappedSeed& seed);
  // Makes `key` the primary KEK, if it can decrypt its copy now. REQUIRES: add() succeeded.
  static absl::Status promote(Kek& key, WrappedSeed& seed);
  // Erases the copies that no live instance needs, and returns whether there were any.
  absl::StatusOr<bool> prune(WrappedSeed& seed) const;

 private:
  const ConfiguredKeys& configured_;
  const std::vector<InstanceKeys>& peers_;
  std::map<const Kek*, absl::Status> failed_;
};

}  // namespace keelson::crypt
