#include "backends/storage/crypt/kms/kms_validation.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "api/base/text.h"
#include "api/base/utf8.h"
#include "api/proto/kms.pb.h"

namespace keelson::crypt {
namespace {

constexpr size_t kMaxKeyIdBytes = 1024, kMaxCiphertextBytes = 1024;
constexpr size_t kMaxAnnotationBytes = size_t{32} << 10;

absl::Status validate_size(const char* field, size_t size, size_t limit) {
  if (size == 0) return absl::InvalidArgumentError(absl::StrCat(field, " is empty"));
  if (size <= limit) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, " is ", size, " bytes, which exceeds the limit of ", limit));
}

absl::Status validate_key_id(std::string_view key_id) {
  KEELSON_RETURN_IF_ERROR(validate_size("key_id", key_id.size(), kMaxKeyIdBytes));
  if (!base::is_utf8(key_id)) return absl::InvalidArgumentError("key_id is not valid UTF-8");
  return absl::OkStatus();
}

bool is_label(std::string_view text) {
  const auto alphanumeric = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return !text.empty() && text.size() <= 63 && alphanumeric(text.front()) &&
         alphanumeric(text.back()) &&
         std::all_of(text.begin(), text.end(), [&](char c) { return alphanumeric(c) || c == '-'; });
}

// Kubernetes' rule for annotation keys: at least two labels, and an optional trailing dot.
bool is_domain(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.size() > 253) return false;
  const std::vector<std::string_view> labels = base::split(text, '.');
  return labels.size() > 1 && std::ranges::all_of(labels, is_label);
}

}  // namespace

absl::Status validate_response(const v2::StatusResponse& response) {
  if (response.version() != "v2" && response.version() != "v2beta1") {
    return absl::InvalidArgumentError("version is \"" + response.version().substr(0, 64) +
                                      "\", expected v2");
  }
  if (response.healthz() != "ok") {
    return absl::InvalidArgumentError("healthz is \"" + response.healthz().substr(0, 512) +
                                      "\", expected ok");
  }
  return validate_key_id(response.key_id());
}

absl::Status validate_response(const v2::EncryptResponse& response) {
  KEELSON_RETURN_IF_ERROR(
      validate_size("ciphertext", response.ciphertext().size(), kMaxCiphertextBytes));
  KEELSON_RETURN_IF_ERROR(validate_key_id(response.key_id()));
  size_t total = 0;
  for (const auto& [key, value] : response.annotations()) {
    if (!is_domain(key))
      return absl::InvalidArgumentError("an annotation key is not a fully qualified domain name");
    total += key.size() + value.size();
  }
  if (total > kMaxAnnotationBytes)
    return absl::InvalidArgumentError("annotations exceed the limit of 32 KiB");
  return absl::OkStatus();
}

}  // namespace keelson::crypt
