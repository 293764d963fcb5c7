// Counts a store's values by resource and by the kube-apiserver provider and key that encrypted
// them. Keelson's own encryption is not visible at this level.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "backends/crypt/kube/kube_values.h"

namespace keelson::crypt {

// Not thread-safe.
class KubeSurvey {
 public:
  // `storage_prefix` is the API server's --etcd-prefix. `keys` must outlive the scan; if it is
  // null, nothing is decrypted.
  KubeSurvey(std::string storage_prefix, const Configuration* keys)
      : storage_prefix_(std::move(storage_prefix)), keys_(keys) {}

  // Counts one existing key.
  void add(std::string_view key, std::string_view value);

  struct Group {
    std::string resource;          // as resource_of() names it
    std::optional<KubeSeal> seal;  // nullopt for plaintext
    friend auto operator<=>(const Group&, const Group&) = default;
  };
  struct Count {
    int64_t values = 0;
    // The outcomes of attempted decryptions.
    int64_t opened = 0, closed = 0;
    std::string first_closed;  // the key of the first failure
    int64_t refused = 0;       // plaintext that kube-apiserver rejects with this configuration
  };
  // Sorted by resource, with plaintext first.
  const std::map<Group, Count>& counts() const { return counts_; }
  int64_t closed() const { return closed_; }

 private:
  const std::string storage_prefix_;
  const Configuration* const keys_;
  std::map<Group, Count> counts_;
  int64_t closed_ = 0;
};

}  // namespace keelson::crypt
