// Reads the Protobuf encoding in which kube-apiserver stores built-in objects: "k8s\0" and a
// runtime.Unknown message (k8s.io/apimachinery). Pure, and safe for arbitrary input.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::console {

// Points into the value.
struct KubeEnvelope {
  std::string_view api_version, kind, object;
};
// Empty if the value has another encoding. Of a damaged envelope, the fields before the damage.
std::optional<KubeEnvelope> parse_kube_envelope(std::string_view value);

// The object as YAML, with the names and values of its JSON form. Fields that kube_schema.h does
// not know have their number as the name. Stops soon after `max_bytes`. Empty if it is malformed.
std::optional<std::string> format_kube_object(const KubeEnvelope& envelope, size_t max_bytes);

}  // namespace keelson::console
