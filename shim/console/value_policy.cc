#include "shim/console/value_policy.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/cbor.h"

namespace keelson::console {
namespace {

// kube-apiserver's --etcd-prefix may be any path, so any directory named "secrets" counts.
bool is_secret_key(std::string_view key) {
  return key.starts_with("secrets/") || key.find("/secrets/") != std::string_view::npos;
}

bool is_secret_kind(std::string_view kind) {
  return kind == "Secret" || kind == "SecretList";
}

// Catches a Secret that was copied to another key. Other objects name the kind in references.
bool is_secret_object(std::string_view value) {
  if (const std::optional<kubernetes::Envelope> envelope = kubernetes::parse_envelope(value))
    return is_secret_kind(envelope->kind);
  if (value.find("Secret") == std::string_view::npos) return false;
  std::optional<nlohmann::json> cbor = kubernetes::parse_cbor(value);
  const nlohmann::json object =
      cbor ? *std::move(cbor) : nlohmann::json::parse(value, nullptr, false);
  const auto kind = object.find("kind");
  return kind != object.end() && kind->is_string() && is_secret_kind(kind->get<std::string>());
}

}  // namespace

std::string_view reason_to_hide(const crypt::Keys& keys, std::string_view key,
                                std::string_view value, std::string_view newest_value) {
  std::string buffer, newest_buffer;
  const std::optional<std::string_view> object = kubernetes::decompress(value, buffer);
  const std::optional<std::string_view> newest =
      kubernetes::decompress(newest_value, newest_buffer);
  if (is_secret_key(key) || is_secret_object(object.value_or("")) ||
      is_secret_object(newest.value_or("")))
    return "Values of Secrets are never sent to the console.";
  if (keys.is_confidential(key))
    return "This value is encrypted at rest, so it is never sent to the console.";
  if (value.starts_with(kubernetes::kEncryptedPrefix) ||
      newest_value.starts_with(kubernetes::kEncryptedPrefix))
    return "kube-apiserver encrypts this key's value, so it is never sent to the console.";
  if (!object) return "This compressed value cannot be decoded, and might be a Secret.";
  return "";
}

}  // namespace keelson::console
