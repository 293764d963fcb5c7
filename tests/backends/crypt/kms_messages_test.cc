// What a KMS plugin may answer, and what not.
#include "backends/crypt/kms/kms_messages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

std::string status(std::string_view version, std::string_view healthz, std::string_view key_id) {
  std::string out;
  base::wire::append_bytes(out, 1, version);
  base::wire::append_bytes(out, 2, healthz);
  base::wire::append_bytes(out, 3, key_id);
  return out;
}

TEST(KmsMessages, AGoodStatusHasAKey) {
  std::string key_id;
  for (const char* version : {"v2", "v2beta1"}) {
    EXPECT_EQ(read_status(status(version, "ok", "k"), key_id), "");
    EXPECT_EQ(key_id, "k");
  }
  EXPECT_EQ(read_status(status("v2", "ok", std::string(1024, 'k')), key_id), "");
  EXPECT_THAT(read_status(status("v2", "ok", std::string(1025, 'k')), key_id), HasSubstr("1025"));
  EXPECT_THAT(read_status(status("v2", "ok", ""), key_id), HasSubstr("key_id is empty"));
  EXPECT_THAT(read_status(status("v2", "ok", "\xff"), key_id), HasSubstr("UTF-8"));
  EXPECT_THAT(read_status(status("v2", "sealed", "k"), key_id), HasSubstr("\"sealed\""));
  EXPECT_THAT(read_status(status("v1beta1", "ok", "k"), key_id), HasSubstr("\"v1beta1\""));
  EXPECT_THAT(read_status("\x0a\x7f", key_id), HasSubstr("no protobuf"));
}

TEST(KmsMessages, WhatIsSealedComesBackWhole) {
  const KmsSealed sealed{std::string("\0\xff", 2), "k", {{"a.b", ""}, {"c.example.com.", "\xfe"}}};
  KmsSealed out;
  ASSERT_EQ(read_sealed(write_sealed(sealed), out), "");
  EXPECT_EQ(out.ciphertext, sealed.ciphertext);
  EXPECT_EQ(out.key_id, sealed.key_id);
  EXPECT_EQ(out.annotations, sealed.annotations);
  const std::string text = write_sealed(sealed);
  for (size_t size = 0; size < text.size(); ++size)
    (void)read_sealed(text.substr(0, size), out);  // any bytes are safe
}

TEST(KmsMessages, LimitsOfWhatIsSealed) {
  const auto wrong = [](const KmsSealed& sealed) {
    KmsSealed out;
    return read_sealed(write_sealed(sealed), out);
  };
  const std::string most(1024, 'c');
  EXPECT_EQ(wrong({most, most, {}}), "");
  EXPECT_THAT(wrong({most + "c", "k", {}}), HasSubstr("1025"));
  EXPECT_THAT(wrong({"", "k", {}}), HasSubstr("ciphertext is empty"));
  EXPECT_THAT(wrong({"c", "", {}}), HasSubstr("key_id is empty"));
  EXPECT_EQ(wrong({"c", "k", {{"a.b", std::string((32 << 10) - 3, 'v')}}}), "");
  EXPECT_THAT(wrong({"c", "k", {{"a.b", std::string((32 << 10) - 2, 'v')}}}), HasSubstr("32 KiB"));
  for (const char* key : {"", "a", "A.b", "a..b", ".a.b", "-a.b", "a-.b", "a_b.c", "a.b/c"})
    EXPECT_THAT(wrong({"c", "k", {{key, "v"}}}), HasSubstr("domain name")) << key;
  EXPECT_THAT(wrong({"c", "k", {{std::string(64, 'a') + ".b", "v"}}}), HasSubstr("domain name"));
  for (const char* key : {"a.b", "a-b.c3", "a.b."})
    EXPECT_THAT(wrong({"c", "k", {{key, "v"}}}), IsEmpty());
}

}  // namespace
}  // namespace keelson::crypt
