#include "backends/crypt/kube/kube_scan.h"

#include <utility>

#include "backends/crypt/config/resources.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {

void KubeSurvey::add(std::string_view key, std::string_view value) {
  Group group{resource_of(key, storage_prefix_), parse_kube_header(value)};
  const bool refused = !group.seal && keys_ != nullptr && !accepts_plaintext(*keys_, key);
  KubeDecryptResult result = KubeDecryptResult::kNotTried;
  if (group.seal && keys_ != nullptr) {
    Wiped text;
    result = decrypt_kube_value(*keys_, key, value, *group.seal, text.text);
  }
  Count& count = counts_[std::move(group)];
  ++count.values;
  count.refused += refused;
  if (result == KubeDecryptResult::kDecrypted) ++count.opened;
  if (result != KubeDecryptResult::kFailed) return;
  ++closed_;
  if (count.closed++ == 0) count.first_closed = key;
}

}  // namespace keelson::crypt
