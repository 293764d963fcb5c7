#include "shim/config/protections.h"

#include <string_view>

namespace keelson::config {

namespace {

struct CertificateCheck {
  std::string_view flag;
  std::string_view implied_by = {};
};

// As in etcd, a CA alone makes a listener demand certificates.
constexpr CertificateCheck kCertificateChecks[] = {
    {"client-cert-auth", "trusted-ca-file"},
    {"trusted-ca-file"},
    {"client-crl-file"},
    {"client-cert-allowed-hostname"},
    {"yaml:allowed-cn"},
    {"peer-client-cert-auth", "peer-trusted-ca-file"},
    {"peer-trusted-ca-file"},
    {"peer-crl-file"},
    {"peer-cert-allowed-hostname"},
    {"peer-cert-allowed-cn"}};

bool is_off(std::string_view flag, const Values& used) {
  return used.is_default(find_flag(flag));
}

bool needs_to_take_effect(const FlagSpec& flag, const Values& used) {
  if (flag.group == FlagGroup::kKeelson || flag.name == "endpoint") return true;
  for (const CertificateCheck& check : kCertificateChecks) {
    if (check.flag != flag.name) continue;
    const bool is_implied = !check.implied_by.empty() && !is_off(check.implied_by, used);
    return is_off(check.flag, used) && !is_implied;
  }
  return false;
}

bool has_taken_effect(const WrittenSetting& setting, const Values& used) {
  const int flag = find_flag(setting.flag->name);
  Values wanted;
  const bool is_valid = wanted.set(flag, setting.value).empty();
  return is_valid && wanted.text(flag) == used.text(flag);
}

}  // namespace

absl::Status check_protections(std::span<const WrittenSetting> written, const Values& used) {
  for (const WrittenSetting& setting : written) {
    if (setting.value.empty() || !needs_to_take_effect(*setting.flag, used)) continue;
    if (has_taken_effect(setting, used)) continue;
    return absl::InvalidArgumentError(setting.place +
                                      " would have no effect, and the server does not start "
                                      "without this setting. " +
                                      setting.advice);
  }
  return absl::OkStatus();
}

}  // namespace keelson::config
