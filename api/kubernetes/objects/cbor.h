// Reads the CBOR (RFC 8949) in which kube-apiserver can store custom resources. Pure, and safe for
// arbitrary input.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string_view>

namespace keelson::kubernetes {

// Bounds the recursion of whatever walks a document. Real schemas nest some dozens of levels.
inline constexpr size_t kMaxDocumentDepth = 500;

// The document as JSON. Empty if the value lacks the tag of self-described CBOR, is malformed, or
// nests deeper than kMaxDocumentDepth. Strings are not checked to be UTF-8.
std::optional<nlohmann::json> parse_cbor(std::string_view value);

}  // namespace keelson::kubernetes
