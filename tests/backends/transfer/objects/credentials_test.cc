// Which credentials sign a request: variables, shared files, web identity and a container's
// endpoint.
#include "absl/time/time.h"
#include "tests/backends/transfer/objects/scripted_s3.h"

namespace keelson::objects {
namespace {

using namespace std::chrono_literals;

class Credential : public ScriptedS3 {
 protected:
  void write_file(const std::string& path, const std::string& content) {
    ASSERT_TRUE(base::make_folders(disk_, base::folder_of(path)).ok());
    const std::unique_ptr<base::File> file =
        disk_.open(path, base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(file->write_at(0, content).ok());
  }

  // "ACCESS-KEY-ID SESSION-TOKEN" of a put, or its error.
  std::string signer(ObjectStore& store) {
    script_.push_back({});
    const absl::Status status = store.put("a", "x");
    if (!status.ok()) {
      script_.pop_back();
      return status.ToString();
    }
    Headers& headers = sent_.back().headers;
    return std::string(cut(cut(headers["authorization"], '=').second, '/').first) + " " +
           headers["x-amz-security-token"];
  }

  void use_web_identity() {
    variables_ = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/run/token"},
                  {"AWS_ROLE_ARN", "arn:aws:iam::1:role/r"},
                  {"AWS_ENDPOINT_URL_STS", "https://sts.test"}};
  }

  // A session that lasts an hour from now.
  Answer session(const std::string& id) {
    const absl::Time expiry = absl::UnixEpoch() + absl::FromChrono(clock_.wall().since_epoch + 1h);
    return {
        200,
        R"(<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">)"
        "<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>" +
            id + "</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t-" + id +
            "</SessionToken><Expiration>" + absl::FormatTime(expiry, absl::UTCTimeZone()) +
            "</Expiration></Credentials></AssumeRoleWithWebIdentityResult>"
            "</AssumeRoleWithWebIdentityResponse>"};
  }
};

TEST_F(Credential, VariablesComeFirstAndAreTrimmed) {
  use_web_identity();
  variables_.insert(
      {{"AWS_ACCESS_KEY_ID", "id\n"}, {"AWS_SECRET_ACCESS_KEY", "s"}, {"AWS_SESSION_TOKEN", "t"}});
  EXPECT_EQ(signer(*open()), "id t");
  variables_["AWS_SESSION_TOKEN"] = "two\nlines";
  EXPECT_THAT(signer(*open()), testing::HasSubstr("unprintable"));
  variables_.erase("AWS_SECRET_ACCESS_KEY");
  EXPECT_THAT(signer(*open()), testing::HasSubstr("must give both"));
}

TEST_F(Credential, FilesMayAppearLaterAndRotate) {
  variables_ = {{"HOME", "/user"}};
  const auto store = open();
  EXPECT_THAT(signer(*store), testing::ContainsRegex("UNAUTHENTICATED.*no AWS credentials"));
  write_file("/user/.aws/config", "[default]\naws_access_key_id=config\naws_secret_access_key=s");
  EXPECT_EQ(signer(*store), "config ");
  write_file("/user/.aws/credentials",
             "# comment\r\n[ default ] ; comment\r\n  AWS_ACCESS_KEY_ID = new # comment\r\n"
             "  empty =\r\n  aws_session_token = a==\r\n[other]\r\naws_access_key_id = other\r\n");
  EXPECT_EQ(signer(*store), "new a==");
}

TEST_F(Credential, ANamedProfileGivesKeysRegionAndEndpoint) {
  variables_ = {{"AWS_PROFILE", "p"},
                {"AWS_CONFIG_FILE", "/etc/config"},
                {"AWS_SHARED_CREDENTIALS_FILE", "/etc/keys"}};
  write_file("/etc/config",
             "[default]\nregion = wrong\n[profile  p]\nregion = r\nservices = local\n"
             "[services local]\ns3 =\n  endpoint_url = http://right.test\n"
             "sqs =\n  endpoint_url = http://wrong.test\n");
  write_file("/etc/keys", "[p]\naws_access_key_id = id\naws_secret_access_key = s\n");
  EXPECT_EQ(signer(*open("s3://b")), "id ");
  EXPECT_EQ(sent_.back().line, "PUT http://right.test/b/a");
  EXPECT_THAT(sent_.back().headers["authorization"], testing::HasSubstr("/r/s3/"));

  write_file("/etc/config", "[profile p]\nrole_arn = r\nsource_profile = p\n");
  EXPECT_THAT(signer(*open()), testing::HasSubstr("profile p uses role_arn"));
  write_file("/etc/config", "[profile p]\nrole_arn = r\nweb_identity_token_file = /etc/token\n");
  write_file("/etc/token", "jwt");
  script_ = {session("one")};
  EXPECT_EQ(signer(*open()), "one t-one");
}

TEST_F(Credential, WebIdentityIsRefreshedBeforeItExpires) {
  use_web_identity();
  const auto store = open();
  EXPECT_THAT(signer(*store), testing::HasSubstr("cannot read the web identity token"));
  write_file("/run/token", "first+jwt\n");
  script_ = {{503}, session("one")};
  EXPECT_EQ(signer(*store), "one t-one");
  EXPECT_EQ(sent_[1].line, "POST https://sts.test/");
  EXPECT_EQ(sent_[1].body,
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fr&"
            "RoleSessionName=keelson&Version=2011-06-15&WebIdentityToken=first%2Bjwt");
  clock_.advance(29min);
  EXPECT_EQ(signer(*store), "one t-one");

  clock_.advance(2min);
  write_file("/run/token", "second");
  script_ = {session("two")};
  EXPECT_EQ(signer(*store), "two t-two");
  EXPECT_THAT(sent_[sent_.size() - 2].body, testing::EndsWith("=second"));
}

TEST_F(Credential, ASessionOutlastsAnOutageOfStsUntilItExpires) {
  use_web_identity();
  write_file("/run/token", "the.jwt");
  const auto store = open();
  script_ = {session("one")};
  EXPECT_EQ(signer(*store), "one t-one");
  clock_.advance(45min);
  script_ = {{0}};
  EXPECT_EQ(signer(*store), "one t-one");
  EXPECT_EQ(signer(*store), "one t-one");  // without asking STS again at once
  clock_.advance(15min);
  script_ = {{400,
              "<ErrorResponse><Error><Code>InvalidIdentityToken</Code>"
              "<Message>the.jwt is bad</Message></Error></ErrorResponse>"}};
  EXPECT_THAT(signer(*store),
              testing::HasSubstr("sts.test: HTTP 400 InvalidIdentityToken: [redacted] is bad"));
}

TEST_F(Credential, ARejectedSessionIsReplaced) {
  use_web_identity();
  write_file("/run/token", "jwt");
  script_ = {session("one"), error_answer(400, "ExpiredToken"), session("two")};
  EXPECT_EQ(signer(*open()), "two t-two");
}

constexpr char kFullUri[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr char kRelativeUri[] = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";

// The URL, or the error. Contacts nothing.
std::string container_url(const Variables& variables) {
  const auto endpoint = container_endpoint(environment_of(variables));
  return endpoint.ok() ? endpoint->value().url : error_message(endpoint);
}

TEST(ContainerEndpoint, PlainHttpIsOnlyForLoopbackAndTheAddressesOfEcsAndEks) {
  for (const char* url :
       {"http://localhost:81/a/", "http://127.1.2.3?id=a%40b", "http://[::1]:81/a",
        "http://169.254.170.2/v2", "http://169.254.170.23/v1/credentials",
        "http://[fd00:ec2::23]/v1", "https://agent.test/a"}) {
    EXPECT_EQ(container_url({{kFullUri, url}}), url);
  }
  for (const std::string host : {"agent.test", "10.0.0.1", "169.254.170.3", "127.0.0.1.test",
                                 "127.0.0.256", "127.0.0.08", "localhost.test", "[::2]"}) {
    EXPECT_THAT(container_url({{kFullUri, "http://" + host + "/a"}}),
                testing::HasSubstr("needs https://"));
  }
  for (const char* url : {"localhost/a", "ftp://localhost/a", "http://localhost@agent.test/",
                          "http://agent.test#.localhost", "http://localhost/a b"}) {
    EXPECT_THAT(container_url({{kFullUri, url}}), testing::HasSubstr("must be http://HOST"));
  }
}

TEST(ContainerEndpoint, ARelativeUriComesFirstAndCannotChangeTheHost) {
  EXPECT_EQ(container_url({{kRelativeUri, "/v2/id"}, {kFullUri, "https://agent.test"}}),
            "http://169.254.170.2/v2/id");
  for (const char* path : {"@agent.test/", ".test/", "3/v1"})
    EXPECT_THAT(container_url({{kRelativeUri, path}}), testing::HasSubstr("starts with /"));
}

class ContainerCredential : public Credential {
 protected:
  ContainerCredential() {
    variables_ = {{kFullUri, "http://localhost:81/v1"},
                  {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "fixed"}};
  }

  // Keys that last an hour from now.
  Answer keys(const std::string& id) {
    const absl::Time expiry = absl::UnixEpoch() + absl::FromChrono(clock_.wall().since_epoch + 1h);
    return {200, R"({"AccessKeyId":")" + id + R"(","SecretAccessKey":"s","Token":"t-)" + id +
                     R"(","Expiration":")" + absl::FormatTime(expiry, absl::UTCTimeZone()) + "\"}"};
  }
};

TEST_F(ContainerCredential, IsRefreshedWithTheCurrentTokenAndOutlastsAnOutage) {
  variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/run/token";
  const auto store = open();
  EXPECT_THAT(signer(*store), testing::HasSubstr("cannot read the authorization token"));
  write_file("/run/token", "first\n");
  script_ = {{500}, keys("one")};
  EXPECT_EQ(signer(*store), "one t-one");
  EXPECT_EQ(sent_[1].line, "GET http://localhost:81/v1");
  EXPECT_EQ(sent_[1].headers["authorization"], "first");
  EXPECT_TRUE(sent_[1].direct && !sent_[2].direct);
  clock_.advance(29min);
  EXPECT_EQ(signer(*store), "one t-one");

  clock_.advance(2min);
  write_file("/run/token", "second");
  script_ = {{0}};
  EXPECT_EQ(signer(*store), "one t-one");
  clock_.advance(2min);
  script_ = {keys("two"), error_answer(400, "ExpiredToken"), keys("three")};
  EXPECT_EQ(signer(*store), "three t-three");
  EXPECT_EQ(sent_[sent_.size() - 2].headers["authorization"], "second");
}

TEST_F(ContainerCredential, ComesAfterTheProfile) {
  variables_["AWS_CONFIG_FILE"] = "/etc/config";
  write_file("/etc/config", "[default]\nregion = r\n");
  script_ = {{200, R"({"AccessKeyId":"lasting","SecretAccessKey":"s"})"}};
  EXPECT_EQ(signer(*open()), "lasting ");
  EXPECT_EQ(sent_[0].headers["authorization"], "fixed");
  write_file("/etc/config", "[default]\naws_access_key_id=profile\naws_secret_access_key=s");
  EXPECT_EQ(signer(*open()), "profile ");
}

TEST_F(ContainerCredential, ErrorsNameTheCauseButNoSecret) {
  const std::pair<Answer, const char*> cases[] = {
      {{401, "fixed is unknown\n"}, "at localhost:81: HTTP 401: [redacted] is unknown"},
      {{507}, "HTTP 507"},  // not a full bucket
      {{200, "<html>"}, "not a JSON object"},
      {{200, R"({"AccessKeyId":1})"}, "must give both"},
      {{200, R"({"Expiration":"soon"})"}, "expiration time"}};
  for (const auto& [answer, text] : cases) {
    script_ = {answer};
    EXPECT_THAT(open()->put("a", "x"), Fails(absl::StatusCode::kUnauthenticated, text));
  }
  variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "two\nlines";
  EXPECT_THAT(signer(*open()), testing::HasSubstr("unprintable"));
}

}  // namespace
}  // namespace keelson::objects
