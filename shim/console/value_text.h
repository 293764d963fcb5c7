// Turns a stored value into lines that people can read and compare. Pure, and safe for arbitrary
// input.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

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

// Bounds the memory of a diff. Only a text of very short lines has more.
inline constexpr size_t kMaxValueLines = 250'000;

// Points into a ValueText.
struct ValueLines {
  std::vector<std::string_view> managed_fields;  // those of a Kubernetes object's own metadata
  std::vector<std::string_view> others;          // never empty
  size_t managed_fields_at = 0;                  // how many lines precede them
  bool truncated = false;                        // by kMaxValueText or kMaxValueLines
};
ValueLines split_value(const ValueText& value);

}  // namespace keelson::console
