#include "backends/crypt/kube/kube_scan.h"

#include <utility>

#include "backends/crypt/config/resources.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {

void KubeSurvey::add(std::string_view key, std::string_view value) {
  Group group{resource_of(key, storage_prefix_), kube_seal(value)};
  const bool refused = !group.seal && keys_ != nullptr && !reads_plain(*keys_, key);
  KubeOpened result = KubeOpened::kNotTried;
  if (group.seal && keys_ != nullptr) {
    Wiped text;
    result = open_kube_value(*keys_, key, value, *group.seal, text.text);
  }
  Count& count = counts_[std::move(group)];
  ++count.values;
  count.refused += refused;
  if (result == KubeOpened::kOpened) ++count.opened;
  if (result != KubeOpened::kClosed) return;
  ++closed_;
  if (count.closed++ == 0) count.first_closed = key;
}

}  // namespace keelson::crypt
