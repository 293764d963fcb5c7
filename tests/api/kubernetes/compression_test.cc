// The frames of kube-apiserver's --storage-compression-config.
#include "api/kubernetes/compression.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "api/kubernetes/envelope.h"
#include "tests/support/compressed_object.h"

namespace keelson::kubernetes {
namespace {

using tests::compressed_object;
using tests::compression_frame;
using tests::deflate_body;

std::optional<std::string> decompressed(std::string_view value) {
  std::string buffer;
  const std::optional<std::string_view> object = decompress(value, buffer);
  if (!object) return std::nullopt;
  return std::string(*object);
}

TEST(Compression, LeavesOtherValuesAsTheyAre) {
  for (const std::string& value : {std::string(), std::string("\0k8", 3), std::string("k8s\0a", 5),
                                   std::string("k8s:enc:aesgcm:v1:"), std::string("{}")})
    EXPECT_EQ(decompressed(value), value);
}

TEST(Compression, DecodesBothAlgorithms) {
  for (const std::string& object : {std::string(), std::string("{}"), std::string(70'000, 'x')}) {
    EXPECT_EQ(decompressed(compression_frame(0, object)), object);
    EXPECT_EQ(decompressed(compressed_object(object)), object);
  }
}

TEST(Compression, BoundsTheResult) {
  const std::string largest(kMaxDecompressedBytes, '\0');
  EXPECT_TRUE(decompressed(compressed_object(largest)) == largest);
  EXPECT_FALSE(decompressed(compressed_object(largest + 'x')));
  EXPECT_FALSE(decompressed(compression_frame(1, deflate_body(largest, 10))));
  EXPECT_FALSE(decompressed(compression_frame(1, deflate_body("x", SIZE_MAX))));
  EXPECT_FALSE(decompressed(compressed_object(compressed_object("x"))));
}

TEST(Compression, RejectsAMalformedBodyWithARightChecksum) {
  const std::string body = deflate_body("an object", 9);
  EXPECT_FALSE(decompressed(compression_frame(2, body)));
  EXPECT_FALSE(decompressed(compression_frame(1, body + 'x')));
  EXPECT_FALSE(decompressed(compression_frame(1, deflate_body("an object", 10))));
  for (size_t size = 0; size < body.size(); ++size)
    EXPECT_FALSE(decompressed(compression_frame(1, body.substr(0, size)))) << size;
}

TEST(Compression, RejectsADamagedFrame) {
  constexpr size_t kMagicBytes = 4;
  const std::string frame = compressed_object("an object");
  for (size_t at = kMagicBytes; at < frame.size(); ++at) {
    std::string damaged = frame;
    damaged[at] ^= 1;
    EXPECT_FALSE(decompressed(damaged)) << at;
    EXPECT_FALSE(decompressed(frame.substr(0, at))) << at;
  }
}

// A full prefix rejected the update that begins the deletion of a compressed object.
TEST(Compression, TheDeletionTimestampIsFound) {
  EXPECT_TRUE(is_terminating(compressed_object(R"({"metadata":{"deletionTimestamp":"2027"}})")));
  EXPECT_FALSE(is_terminating(compressed_object(R"({"metadata":{"deletionTimestamp":null}})")));
  EXPECT_FALSE(is_terminating(compression_frame(2, "deletionTimestamp")));
}

}  // namespace
}  // namespace keelson::kubernetes
