// Reads the values of kube-apiserver. It stores a built-in object as "k8s\0" and a runtime.Unknown
// message (k8s.io/apimachinery). Pure, and safe for arbitrary input.
#pragma once

#include <optional>
#include <string_view>

namespace keelson::kubernetes {

// Begins a value that kube-apiserver has encrypted itself.
inline constexpr std::string_view kEncryptedPrefix = "k8s:enc:";

// Points into the value.
struct Envelope {
  std::string_view api_version, kind, object;
};
// Empty if the value has another encoding. Of a damaged envelope, the fields before the damage.
// A stored value must pass through decompress() first.
std::optional<Envelope> parse_envelope(std::string_view value);

// Whether the value is an object with a deletionTimestamp, in Protobuf, JSON or CBOR, compressed or
// not. False if kube-apiserver has encrypted it. May be true for an object that only mentions that
// field.
bool is_terminating(std::string_view stored);

}  // namespace keelson::kubernetes
