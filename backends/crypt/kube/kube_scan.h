// The values of a store counted by resource and by who sealed them: kube-apiserver, by which of its
// keys, or nobody. What the store itself seals does not show here.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "backends/crypt/kube/kube_values.h"

namespace keelson::crypt {

// One thread.
class KubeSurvey {
 public:
  // `storage_prefix` is --etcd-prefix of the API server. `keys`, which outlives the survey, may be
  // null: nothing is opened then.
  KubeSurvey(std::string storage_prefix, const Configuration* keys)
      : storage_prefix_(std::move(storage_prefix)), keys_(keys) {}

  // A key there is, with its value.
  void add(std::string_view key, std::string_view value);

  struct Group {
    std::string resource;          // as resource_of() names it
    std::optional<KubeSeal> seal;  // nothing: plain
    friend auto operator<=>(const Group&, const Group&) = default;
  };
  struct Count {
    int64_t values = 0;
    // Of those that were tried.
    int64_t opened = 0, closed = 0;
    std::string first_closed;  // its key
    int64_t refused = 0;       // plain ones that kube-apiserver does not take with these keys
  };
  // By resource, what is plain first.
  const std::map<Group, Count>& counts() const { return counts_; }
  int64_t closed() const { return closed_; }

 private:
  const std::string storage_prefix_;
  const Configuration* const keys_;
  std::map<Group, Count> counts_;
  int64_t closed_ = 0;
};

}  // namespace keelson::crypt
