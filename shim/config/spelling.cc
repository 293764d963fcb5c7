#include "shim/config/spelling.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "api/base/edit_distance.h"

namespace keelson::config {

namespace {

struct Synonym {
  std::string_view written, flag;
};

// What kube-apiserver and earlier releases of etcd call the settings that protect data.
constexpr Synonym kSynonyms[] = {
    {"encryption-provider-config", "encryption-config"},
    {"encryption-config-file", "encryption-config"},
    {"client-transport-security.ca-file", "trusted-ca-file"},
    {"client-transport-security.client-ca-file", "trusted-ca-file"},
    {"peer-transport-security.ca-file", "peer-trusted-ca-file"},
    {"peer-transport-security.client-ca-file", "peer-trusted-ca-file"}};

}  // namespace

const FlagSpec* similar_flag(std::string_view name) {
  std::string wanted = absl::AsciiStrToLower(std::string(name));
  std::ranges::replace(wanted, '_', '-');
  for (const Synonym& synonym : kSynonyms) {
    if (wanted == synonym.written) wanted = synonym.flag;
  }
  const FlagSpec* best = nullptr;
  size_t limit = std::min<size_t>(wanted.size() / 4, 2) + 1;
  for (const FlagSpec& spec : flag_table()) {
    if (spec.type == FlagType::kIgnored) continue;
    for (const std::string_view candidate : {spec.name, spec.yaml}) {
      if (candidate.empty() || wanted.size() >= candidate.size() + limit) continue;
      if (const size_t distance = base::edit_distance(wanted, candidate); distance < limit) {
        limit = distance;
        best = &spec;
      }
    }
  }
  return best;
}

}  // namespace keelson::config
