// Counts a store's values by resource and by the kube-apiserver provider and key that encrypted
// them. Keelson's own encryption is not visible at this level.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "api/kubernetes/keys.h"
#include "backends/storage/crypt/kube/kube_values.h"

namespace keelson::crypt {

// Not thread-safe.
class KubeScan {
 public:
  // `storage_prefix` is the API server's --etcd-prefix. `keys` must outlive the scan; if it is
  // null, nothing is decrypted.
  KubeScan(std::string_view storage_prefix, const Configuration* keys)
      : root_(kubernetes::storage_root(storage_prefix)), keys_(keys) {}

  // Counts one existing key.
  void add(std::string_view key, std::string_view value);

  struct Group {
    std::string resource;              // as resource_of() names it
    std::optional<KubeHeader> header;  // nullopt for plaintext
    friend auto operator<=>(const Group&, const Group&) = default;
  };
  struct Count {
    int64_t values = 0;
    // The outcomes of attempted decryptions.
    int64_t decrypted = 0, failed = 0;
    std::string first_failed;  // the key of the first failure
    int64_t rejected = 0;      // plaintext that kube-apiserver rejects with this configuration
  };
  // Sorted by resource, with plaintext first.
  const std::map<Group, Count>& counts() const { return counts_; }
  int64_t failed() const { return failed_; }

 private:
  const std::string root_;
  const Configuration* const keys_;
  std::map<Group, Count> counts_;
  int64_t failed_ = 0;
};

}  // namespace keelson::crypt
