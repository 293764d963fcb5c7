#include "api/kubernetes/compression.h"

#include <zlib.h>

#include <cstdint>
#include <limits>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"

namespace keelson::kubernetes {
namespace {

constexpr std::string_view kFrameMagic("\0k8s", 4);
constexpr size_t kAlgorithmOffset = 4, kChecksumOffset = 5, kBodyOffset = 9;
constexpr char kAlgorithmStored = 0, kAlgorithmDeflate = 1;

// Removes the LEB128 number from the front of `body`. Empty if it is cut off or far too large.
std::optional<uint64_t> take_length(std::string_view& body) {
  uint64_t length = 0;
  for (int shift = 0; shift < 63 && !body.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(body.front());
    body.remove_prefix(1);
    length |= static_cast<uint64_t>(byte & 0x7f) << shift;
    if (byte < 0x80) return length;
  }
  return std::nullopt;
}

// False unless `deflated` is one whole stream that fills `out` exactly.
bool inflate_exactly(std::string_view deflated, std::string& out) {
  if (deflated.size() > std::numeric_limits<uInt>::max()) return false;
  z_stream stream{};
  KEELSON_CHECK(inflateInit2(&stream, -MAX_WBITS) == Z_OK, "out of memory for inflate");
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(deflated.data()));
  stream.avail_in = static_cast<uInt>(deflated.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  const bool ended = inflate(&stream, Z_FINISH) == Z_STREAM_END;
  const bool exact = stream.avail_in == 0 && stream.avail_out == 0;
  inflateEnd(&stream);
  return ended && exact;
}

std::optional<std::string_view> open_frame(std::string_view frame, std::string& buffer) {
  if (frame.size() < kBodyOffset) return std::nullopt;
  std::string_view body = frame.substr(kBodyOffset);
  const uint32_t checksum = base::crc32c(base::crc32c(0, frame.substr(0, kChecksumOffset)), body);
  if (checksum != base::load_le32(frame.data() + kChecksumOffset)) return std::nullopt;
  if (frame[kAlgorithmOffset] == kAlgorithmStored) return body;
  if (frame[kAlgorithmOffset] != kAlgorithmDeflate) return std::nullopt;
  const std::optional<uint64_t> length = take_length(body);
  if (!length || *length > kMaxDecompressedBytes) return std::nullopt;
  buffer.resize(*length);
  if (!inflate_exactly(body, buffer)) return std::nullopt;
  return buffer;
}

}  // namespace

std::optional<std::string_view> decompress(std::string_view value, std::string& buffer) {
  if (!value.starts_with(kFrameMagic)) return value;
  const std::optional<std::string_view> object = open_frame(value, buffer);
  if (object && object->starts_with(kFrameMagic)) return std::nullopt;
  return object;
}

}  // namespace keelson::kubernetes
