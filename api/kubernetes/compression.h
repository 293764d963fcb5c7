// Reads the frame in which kube-apiserver 1.38 stores an object under --storage-compression-config.
// Pure, and safe for arbitrary input.
//
// The frame is the byte 0, "k8s", the algorithm, a little-endian CRC-32C of all other bytes, and a
// body. The body of algorithm 0 is the object. That of algorithm 1 is the object's length as
// LEB128, and a raw DEFLATE stream (RFC 1951).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::kubernetes {

// Above the 3 MiB that kube-apiserver accepts in a request. DEFLATE expands up to a thousandfold.
inline constexpr size_t kMaxDecompressedBytes = size_t{4} << 20;

// The object in a stored value: `value` itself if that is no frame, or else a view into `value` or
// `buffer`. The result is never a frame. Empty if the frame is damaged, has an unknown algorithm,
// holds another frame, or would expand to more than kMaxDecompressedBytes.
std::optional<std::string_view> decompress(std::string_view value, std::string& buffer);

}  // namespace keelson::kubernetes
