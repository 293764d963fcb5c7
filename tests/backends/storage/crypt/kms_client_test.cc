// Validation of a KMS plugin's responses, error codes, and the stored form of a wrapped seed.
#include "backends/storage/crypt/kms/kms_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backends/storage/crypt/kms/kms_key.h"
#include "backends/storage/crypt/kms/kms_validation.h"
#include "tests/backends/storage/crypt/fake_kms.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;

std::string status_error(const std::string& version, const std::string& healthz,
                         const std::string& key_id) {
  v2::StatusResponse response;
  response.set_version(version);
  response.set_healthz(healthz);
  response.set_key_id(key_id);
  return error_message(validate_response(response));
}

std::string encrypt_error(const std::string& ciphertext, const std::string& key_id,
                          const std::map<std::string, std::string>& annotations = {}) {
  v2::EncryptResponse response;
  response.set_ciphertext(ciphertext);
  response.set_key_id(key_id);
  response.mutable_annotations()->insert(annotations.begin(), annotations.end());
  return error_message(validate_response(response));
}

TEST(KmsValidation, StatusResponse) {
  for (const char* version : {"v2", "v2beta1"}) EXPECT_EQ(status_error(version, "ok", "k"), "");
  EXPECT_EQ(status_error("v2", "ok", std::string(1024, 'k')), "");
  EXPECT_THAT(status_error("v2", "ok", std::string(1025, 'k')), HasSubstr("1025"));
  EXPECT_THAT(status_error("v2", "ok", ""), HasSubstr("key_id is empty"));
  EXPECT_THAT(status_error("v2", "ok", "\xff"), HasSubstr("UTF-8"));
  EXPECT_THAT(status_error("v2", "sealed", "k"), HasSubstr("\"sealed\""));
  EXPECT_THAT(status_error("v1beta1", "ok", "k"), HasSubstr("\"v1beta1\""));
}

TEST(KmsValidation, EncryptResponse) {
  const std::string longest(1024, 'c');
  EXPECT_EQ(encrypt_error(longest, longest), "");
  EXPECT_THAT(encrypt_error(longest + "c", "k"), HasSubstr("1025"));
  EXPECT_THAT(encrypt_error("", "k"), HasSubstr("ciphertext is empty"));
  EXPECT_THAT(encrypt_error("c", ""), HasSubstr("key_id is empty"));
  EXPECT_EQ(encrypt_error("c", "k", {{"a.b", std::string((32 << 10) - 3, 'v')}}), "");
  EXPECT_THAT(encrypt_error("c", "k", {{"a.b", std::string((32 << 10) - 2, 'v')}}),
              HasSubstr("32 KiB"));
  for (const char* key : {"", "a", "A.b", "a..b", ".a.b", "-a.b", "a-.b", "a_b.c", "a.b/c"})
    EXPECT_THAT(encrypt_error("c", "k", {{key, "v"}}), HasSubstr("domain name")) << key;
  EXPECT_THAT(encrypt_error("c", "k", {{std::string(64, 'a') + ".b", "v"}}),
              HasSubstr("domain name"));
  for (const char* key : {"a.b", "a-b.c3", "a.b."})
    EXPECT_EQ(encrypt_error("c", "k", {{key, "v"}}), "");
}

class KmsClientTest : public testing::Test {
 protected:
  FakeKms kms;
  KmsClient client{Provider(), kms};
  std::shared_ptr<KmsLoad> load = std::make_shared<KmsLoad>();
  std::shared_ptr<Kek> kek = make_kms_kek(client, "", load);
  // Seed 7, "ab", wrapped under the key ID "k".
  const std::string stored = "\x0a\x0akkkkkkkl\x0a\x09\x12\x01k";
};

TEST_F(KmsClientTest, ErrorCodesDistinguishOutagesFromInvalidResponses) {
  const auto code = [&] { return client.current_key_id().status().code(); };
  EXPECT_EQ(client.current_key_id().value(), "key-1");
  kms.version = "v7";
  EXPECT_EQ(code(), absl::StatusCode::kInternal);
  kms.healthz = "locked";
  EXPECT_EQ(code(), absl::StatusCode::kFailedPrecondition);
  kms.failing = "Status";
  EXPECT_EQ(code(), absl::StatusCode::kFailedPrecondition);
  kms.failure = absl::DeadlineExceededError("timeout");
  EXPECT_EQ(code(), absl::StatusCode::kUnavailable);
}

TEST_F(KmsClientTest, AnOutageIsNotMistakenForAFailureOfTheKeyringStore) {
  kms.unreachable = true;
  EXPECT_TRUE(absl::IsFailedPrecondition(kek->wrap(SeedId(7), Secret("ab")).status()));
  EXPECT_EQ(load->failure(), KmsFailure::kOutage);
}

TEST_F(KmsClientTest, StoresOnlyTheKnownFields) {
  kms.key_id = "k";
  kms.annotations = {{"x.y", "\xfe"}};
  kms.extra_fields = "\x7a\x03new";
  EXPECT_EQ(kek->wrap(SeedId(7), Secret("ab")).value().bytes,
            stored + "\x1a\x08\x0a\x03x.y\x12\x01\xfe");
}

// Earlier releases omit the value of an empty annotation.
TEST_F(KmsClientTest, ReadsStoredCopiesAndRejectsTruncatedOnes) {
  kms.annotations = {{"x.y", ""}, {"x.z.", "\xfe"}};
  const std::string bytes = stored + "\x1a\x05\x0a\x03x.y\x1a\x09\x0a\x04x.z.\x12\x01\xfe";
  const auto unwrap = [&](size_t size) {
    return kek->unwrap(SeedId(7), {"k", bytes.substr(0, size)});
  };
  EXPECT_EQ(unwrap(bytes.size()).value().view(), "ab");
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(unwrap(size).ok()) << size;
  EXPECT_THAT(error_message(unwrap(2)), HasSubstr("not a valid protobuf"));
}

}  // namespace
}  // namespace keelson::crypt
