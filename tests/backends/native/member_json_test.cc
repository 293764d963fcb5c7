// Limits of the member JSON parser. The formats are tested in tests/backends/state/engine.
#include "backends/contract/formats/member_json.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::backends {
namespace {

TEST(MemberJsonParser, RejectsDeepNesting) {
  model::Member member;
  const std::string nested = std::string(100'000, '[') + std::string(100'000, ']');
  EXPECT_FALSE(member_from_json(nested, member));
  EXPECT_FALSE(member_from_json(R"({"peerURLs":)" + nested + R"(,"id":1})", member));
  EXPECT_FALSE(member_from_json(R"({"name":{"a":{"b":1}},"id":1})", member));
}

TEST(MemberJsonParser, AcceptsOnlyUnsignedIds) {
  model::Member member;
  ASSERT_TRUE(member_from_json(R"({"id":18446744073709551615})", member));
  EXPECT_EQ(member.id, MemberId(UINT64_MAX));
  for (const std::string id : {"18446744073709551616", "1.0", "1e999", "-1", "null"}) {
    EXPECT_FALSE(member_from_json(R"({"id":)" + id + "}", member)) << id;
  }
}

TEST(MemberJsonParser, RejectsTextAfterANulByte) {
  model::Member member;
  EXPECT_FALSE(member_from_json(std::string("{}\0x", 4), member));
}

TEST(MemberJsonParser, ReadsBackANameWithAnyByte) {
  for (int byte = 0; byte < 256; ++byte) {
    model::Member written, read;
    written.name = std::string(1, static_cast<char>(byte));
    ASSERT_TRUE(member_from_json(member_to_json(written), read)) << byte;
    EXPECT_EQ(read.name, byte < 128 ? written.name : "\xef\xbf\xbd");
  }
}

}  // namespace
}  // namespace keelson::backends
