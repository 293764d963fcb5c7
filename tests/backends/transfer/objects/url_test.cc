// URLs of stores, and the hosts and regions that they lead to.
#include "backends/transfer/objects/url.h"

#include "backends/transfer/objects/aws_config.h"
#include "tests/backends/transfer/objects/contract.h"

namespace keelson::objects {
namespace {

TEST(Url, Directories) {
  const std::pair<const char*, const char*> cases[] = {{"/a/b", "/a/b"},
                                                       {"s3", "s3"},
                                                       {"relative/a:b%20?", "relative/a:b%20?"},
                                                       {"file:///a%20b/", "/a b/"}};
  for (const auto& [url, path] : cases) {
    EXPECT_EQ(std::get<DirectoryUrl>(parse_store_url(url).value()).path, path);
  }
}

TEST(Url, S3) {
  const auto url = std::get<S3Url>(
      parse_store_url("S3://b.c/a%20b+/c/?region=auto&endpoint=http%3A%2F%2F[::1]:9000/s3/")
          .value());
  EXPECT_EQ(url.bucket, "b.c");
  EXPECT_EQ(url.prefix, "a b+/c");
  EXPECT_EQ(url.region, "auto");
  EXPECT_EQ(url.endpoint->host, "[::1]:9000");
  EXPECT_EQ(url.endpoint->path, "/s3");
  EXPECT_EQ(std::get<S3Url>(parse_store_url("s3://b").value()).prefix, "");
}

TEST(Url, ErrorsNameTheCauseButNoSecret) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "expected a directory"},
      {"gs://b/SECRET", "expected a directory"},
      {"https://id:SECRET@host/b", "expected a directory"},
      {"s3:/b", "expected a directory"},
      {"s3//b", "expected a directory"},
      {"file://host/a", "file:///"},
      {"file:///a%00", "control character"},
      {"s3://", "bucket name"},
      {"s3://host:9000/b", "endpoint="},
      {"s3://id:SECRET@b/p", "credentials"},
      {"s3://id:SECRET/more@b/p", "credentials"},
      {"s3://b?endpoint=https://id:SECRET%40host", "credentials"},
      {"s3://b?secret_key=SECRET", "unknown parameter \"secret_key\""},
      {"s3://b?SECRET", "unknown parameter:"},
      {"s3://b/a//c", "prefix"},
      {"s3://b/a/%2E%2E", "prefix"},
      {"s3://b/100%", "%25"},
      {"s3://b/%4", "%25"},
      {"s3://b/a#b", "%23"},
      {"s3://b?region=", "invalid region"},
      {"s3://b?region=a.b/c", "invalid region"},
      {"s3://b?region=a&region=b", "twice"},
      {"s3://b?addressing-style=dns", "virtual, path or auto"},
      {"s3://b?sse=kms", "AES256, aws:kms or aws:kms:dsse"},
      {"s3://b?sse-kms-key-id=", "ID, ARN or alias"},
      {"s3://b?sse-kms-key-id=a%20b", "ID, ARN or alias"},
      {"s3://b?sse-kms-key-id=a&sse=AES256", "needs sse=aws:kms"},
      {"s3://b?endpoint=host:9000", "https://HOST"},
      {"s3://b?endpoint=http://", "https://HOST"},
      {"s3://b?endpoint=http://host:65536", "https://HOST"},
      {"s3://b?endpoint=http://host?region=a", "https://HOST"}};
  for (const auto& [url, cause] : cases) {
    EXPECT_THAT(check_url(url), Fails(absl::StatusCode::kInvalidArgument, cause)) << url;
    EXPECT_THAT(error_message(check_url(url)),
                testing::Not(testing::ContainsRegex("SECRET([^_]|$)")));
  }
}

// "REGION BUCKET-URL STS-HOST", or the error. Contacts nothing.
std::string address_of(const std::string& url, const Variables& variables = {},
                       const Variables& settings = {}) {
  const auto address = resolve_address(std::get<S3Url>(parse_store_url(url).value()),
                                       environment_of(variables), {"default", settings, {}});
  if (!address.ok()) return error_message(address);
  const Endpoint& bucket = address->bucket;
  return address->region + " " + bucket.scheme + "://" + bucket.host + bucket.path + " " +
         address->sts.host;
}

TEST(Address, OnAws) {
  EXPECT_EQ(address_of("s3://b"),
            "us-east-1 https://b.s3.us-east-1.amazonaws.com sts.us-east-1.amazonaws.com");
  EXPECT_EQ(address_of("s3://b.c?region=eu-west-1"),
            "eu-west-1 https://s3.eu-west-1.amazonaws.com/b.c sts.eu-west-1.amazonaws.com");
  EXPECT_EQ(address_of("s3://b?region=cn-north-1"),
            "cn-north-1 https://b.s3.cn-north-1.amazonaws.com.cn sts.cn-north-1.amazonaws.com.cn");
}

TEST(Address, TheUrlOverridesTheEnvironmentWhichOverridesTheProfile) {
  const Variables profile{
      {"region", "r4"}, {"endpoint_url", "http://e5"}, {"s3.endpoint_url", "http://e4"}};
  EXPECT_EQ(address_of("s3://b", {{"AWS_REGION", ""}}, profile), "r4 http://e4/b e5");
  Variables variables{{"AWS_DEFAULT_REGION", "r3"}, {"AWS_ENDPOINT_URL", "http://e3:80/"}};
  EXPECT_EQ(address_of("s3://b", variables, profile), "r3 http://e3/b e3");
  variables.insert({{"AWS_REGION", "r2"},
                    {"AWS_ENDPOINT_URL_S3", "https://e2:80"},
                    {"AWS_ENDPOINT_URL_STS", "https://sts"}});
  EXPECT_EQ(address_of("s3://b", variables, profile), "r2 https://e2:80/b sts");
  EXPECT_EQ(address_of("s3://b?region=r1&endpoint=https://e1:443/s3", variables, profile),
            "r1 https://e1/s3/b sts");
}

TEST(Address, StyleOfTheUrlOrTheProfile) {
  const std::tuple<const char*, const char*, const char*> cases[] = {
      {"b?endpoint=http://e:90/s3&addressing-style=virtual", "path", " http://b.e:90/s3 "},
      {"b.c?endpoint=https://e&addressing-style=virtual", "", " https://b.c.e "},
      {"b?endpoint=https://e", "virtual", " https://b.e "},
      {"b.c?endpoint=http://e", "virtual", " http://b.c.e "},
      {"b?endpoint=https://e&addressing-style=auto", "virtual", " https://e/b "},
      {"b?addressing-style=path", "virtual", " https://s3.us-east-1.amazonaws.com/b "},
      {"b", "path", " https://s3.us-east-1.amazonaws.com/b "},
      // The profile's style gives way where it cannot work; the URL's is refused.
      {"b?endpoint=http://127.0.0.1:90", "virtual", " http://127.0.0.1:90/b "},
      {"b.c?endpoint=https://e", "virtual", " https://e/b.c "},
      {"B_?endpoint=http://e", "virtual", " http://e/B_ "},
      {"b?endpoint=http://[::1]:90&addressing-style=virtual", "", "not an IP address"},
      {"b..c?endpoint=http://e&addressing-style=virtual", "", "bucket name"},
      {"b", "dns", "addressing_style of the AWS profile default: the addressing style must be"}};
  for (const auto& [url, style, expected] : cases) {
    EXPECT_THAT(address_of(std::string("s3://") + url, {}, {{"s3.addressing_style", style}}),
                testing::HasSubstr(expected));
  }
}

TEST(Address, NamesAMalformedVariable) {
  EXPECT_THAT(address_of("s3://b", {{"AWS_ENDPOINT_URL_S3", "host"}}),
              testing::StartsWith("AWS_ENDPOINT_URL_S3: write the endpoint"));
  EXPECT_THAT(address_of("s3://b", {{"AWS_REGION", "a/b"}}), testing::StartsWith("AWS_REGION"));
}

}  // namespace
}  // namespace keelson::objects
