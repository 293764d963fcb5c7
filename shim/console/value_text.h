// Turns a stored value into lines that people can read and compare. Pure, and safe for arbitrary
// input.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace keelson::console {

// Enough for the largest value that etcd accepts by default, unless it is binary.
inline constexpr size_t kMaxValueText = size_t{4} << 20;

struct ValueText {
  // "json", "protobuf" (Kubernetes'), "cbor" (shown as JSON), "text" or "binary" (a hex dump).
  std::string_view format;
  std::string text;  // at most kMaxValueText bytes
  bool truncated = false;
};
// An object that kube-apiserver has compressed is shown as it was before.
ValueText format_value(std::string_view value);

}  // namespace keelson::console
