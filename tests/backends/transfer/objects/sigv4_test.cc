// The examples of "Signature Calculations for the Authorization Header" in the S3 API reference.
#include "backends/transfer/objects/sigv4.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backends/transfer/objects/text.h"

namespace keelson::objects {
namespace {

Headers sign_example(RequestToSign request, const std::string& session_token = "") {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  const base::WallTime may_24_2013{std::chrono::seconds(1369353600)};
  return sign(request,
              {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", session_token},
              "us-east-1", may_24_2013);
}

TEST(SigV4, GetObject) {
  Headers headers =
      sign_example({"GET", "/test.txt", "", {{"range", "bytes=0-9"}}, sha256_hex("")});
  EXPECT_EQ(headers["x-amz-date"], "20130524T000000Z");
  EXPECT_EQ(headers["authorization"],
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
}

TEST(SigV4, PutObject) {
  Headers headers = sign_example(
      {"PUT",
       percent_encode("/test$file.text", kPlainInPath),
       "",
       {{"date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
       sha256_hex("Welcome to Amazon S3.")});
  EXPECT_EQ(headers["x-amz-content-sha256"],
            "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072");
  EXPECT_THAT(
      headers["authorization"],
      testing::EndsWith("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}

TEST(SigV4, GetBucketLifecycle) {
  const std::string query = encode_query({{"lifecycle", ""}});
  EXPECT_THAT(
      sign_example({"GET", "/", query, {}, sha256_hex("")})["authorization"],
      testing::EndsWith("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
}

TEST(SigV4, ListObjects) {
  const std::string query = encode_query({{"prefix", "J"}, {"max-keys", "2"}});
  EXPECT_THAT(
      sign_example({"GET", "/", query, {}, sha256_hex("")})["authorization"],
      testing::EndsWith("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(SigV4, SignsTheSessionToken) {
  Headers headers = sign_example({"GET", "/", "", {}, sha256_hex("")}, "token");
  EXPECT_EQ(headers["x-amz-security-token"], "token");
  EXPECT_THAT(headers["authorization"], testing::HasSubstr(";x-amz-security-token,"));
}

}  // namespace
}  // namespace keelson::objects
