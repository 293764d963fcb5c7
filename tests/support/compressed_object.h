// Builds the frames of kube-apiserver's --storage-compression-config. Needs zlib.
#pragma once

#include <zlib.h>

#include <string>
#include <string_view>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/wire.h"

namespace keelson::tests {

// A frame with a right checksum around any body.
inline std::string compression_frame(char algorithm, std::string_view body) {
  const std::string head = std::string("\0k8s", 4) + algorithm;
  std::string checksum(4, '\0');
  base::store_le32(checksum.data(), base::crc32c(base::crc32c(0, head), body));
  return head + checksum + std::string(body);
}

// The body of algorithm 1, which claims to expand to `length` bytes.
inline std::string deflate_body(std::string_view object, size_t length) {
  constexpr size_t kZlibHeader = 2, kZlibTrailer = 4;
  uLongf size = compressBound(object.size());
  std::string zlib(size, '\0');
  const int status = compress(reinterpret_cast<Bytef*>(zlib.data()), &size,
                              reinterpret_cast<const Bytef*>(object.data()), object.size());
  KEELSON_CHECK(status == Z_OK, "the bound holds the whole object");
  std::string body;
  base::wire::append_varint(body, length);
  return body + zlib.substr(kZlibHeader, size - kZlibHeader - kZlibTrailer);
}

inline std::string compressed_object(std::string_view object) {
  return compression_frame(1, deflate_body(object, object.size()));
}

}  // namespace keelson::tests
