#include "backends/storage/crypt/kube/kube_scan.h"

#include <utility>

#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {

void KubeScan::add(std::string_view key, std::string_view value) {
  Group group{kubernetes::resource_of(key, root_), parse_kube_header(value)};
  const bool rejected = !group.header && keys_ != nullptr && !accepts_plaintext(*keys_, key);
  KubeDecryptResult result = KubeDecryptResult::kNotTried;
  if (group.header && keys_ != nullptr) {
    Wiped text;
    result = decrypt_kube_value(*keys_, key, value, *group.header, text.text);
  }
  Count& count = counts_[std::move(group)];
  ++count.values;
  count.rejected += rejected;
  if (result == KubeDecryptResult::kDecrypted) ++count.decrypted;
  if (result != KubeDecryptResult::kFailed) return;
  ++failed_;
  if (count.failed++ == 0) count.first_failed = key;
}

}  // namespace keelson::crypt
