// The configuration file: its values, encodings and errors.
#include <gmock/gmock.h>

#include <algorithm>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using testing::HasSubstr;

TEST(Yaml, Values) {
  Outcome outcome = from_file(R"(
Name: from-yaml
max-txn-ops: 1e2
grpc-keepalive-interval: 5000000000
heartbeat-interval: 50
listen-client-urls: http://127.0.0.1:33
log-outputs: [stderr]
strict-reconfig-check: no
host-whitelist: a,b
unknown-key: {x: [1, 2]}
data-dir: ~
client-transport-security:
  cert-file: "c"
  client-cert-auth: true
  allowed-cn: [x, y]
socket-options: {reuse-port: true}
feature-gates: LeaseCheckpoint=true
backend: memory
)");
  ASSERT_EQ(outcome.exit_code, -1) << error_of(outcome);
  const Config& config = outcome.config;
  EXPECT_EQ(config.name, "from-yaml");
  EXPECT_EQ(config.limits.max_txn_ops, 100u);
  EXPECT_EQ(config.values.duration("grpc-keepalive-interval"), std::chrono::seconds(5));
  EXPECT_EQ(config.heartbeat, std::chrono::milliseconds(50));
  EXPECT_EQ(config.log.outputs, std::vector<std::string>{"stderr"});
  EXPECT_EQ(config.values.list("host-whitelist"), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(config.tls.cert_file, "c");
  EXPECT_TRUE(config.tls.client_cert_auth);
  EXPECT_EQ(config.tls.allowed_common_names, (std::vector<std::string>{"x", "y"}));
  EXPECT_TRUE(config.values.boolean("socket-reuse-port"));
  EXPECT_EQ(config.backend, base::Backend::kMemory);
  EXPECT_FALSE(config.values.boolean("strict-reconfig-check"));
  EXPECT_TRUE(has_note(outcome,
                       "loaded server configuration, other configuration command line flags and "
                       "environment variables will be ignored if provided",
                       "/config.yaml"));
}

// A key in the wrong place is ignored, as by etcd, but no longer in silence: a client-cert-auth
// that does not stand below client-transport-security leaves the server open.
TEST(Yaml, UnknownKeysAreNamed) {
  Outcome outcome = from_file(R"(
client-cert-auth: false
name: n
peer-transport-security: {Cert-File: a, certfile: b}
socket-options: ~
x: {y: 1}
)");
  ASSERT_EQ(outcome.exit_code, -1) << error_of(outcome);
  const char* message = "unknown key in the configuration file is ignored";
  EXPECT_TRUE(has_note(outcome, message, "client-cert-auth"));
  EXPECT_TRUE(has_note(outcome, message, "peer-transport-security.certfile"));
  EXPECT_TRUE(has_note(outcome, message, "x"));
  EXPECT_EQ(std::count_if(outcome.notes.begin(), outcome.notes.end(),
                          [&](const Note& note) { return note.message == message; }),
            3);
}

TEST(Yaml, JsonAndEmptyFiles) {
  EXPECT_EQ(from_file(R"({"name": "j", "log-outputs": ["stderr"]})").config.name, "j");
  for (const char* nothing : {"", "# only this\n", "---\n", "null"}) {
    EXPECT_EQ(from_file(nothing).exit_code, -1) << nothing;
  }
}

TEST(Yaml, TakesTheFormsOfFlagsToo) {
  const Outcome outcome = from_file(R"(
name: 007
max-txn-ops: "5"
pre-vote: "false"
enable-grpc-gateway: n
cors: ''
log-outputs: stderr
listen-client-urls: [http://127.0.0.1:1, http://127.0.0.1:2]
)");
  ASSERT_EQ(outcome.exit_code, -1) << error_of(outcome);
  EXPECT_EQ(outcome.config.name, "007");
  EXPECT_EQ(outcome.config.limits.max_txn_ops, 5u);
  EXPECT_FALSE(outcome.config.values.boolean("pre-vote"));
  EXPECT_FALSE(outcome.config.values.boolean("enable-grpc-gateway"));
  EXPECT_EQ(outcome.config.values.text("cors"), "*");
  EXPECT_EQ(outcome.config.log.outputs, std::vector<std::string>{"stderr"});
  EXPECT_EQ(outcome.config.listen_client.size(), 2u);
}

// With CR line ends, a file that began with a comment was ignored whole.
TEST(Yaml, LineEndsAndEncodings) {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    const std::string text = "# comment" + end + "name: a" + end + "data-dir: d" + end;
    std::vector<std::string> files = {text, "\xef\xbb\xbf" + text};
    for (const size_t width : {2, 4}) {
      const std::string zeros(width - 1, '\0');
      std::string little, big;
      for (const char c : text) {
        little += c + zeros;
        big += zeros + c;
      }
      files.insert(files.end(), {little, big, "\xff\xfe" + zeros.substr(1) + little,
                                 zeros.substr(1) + "\xfe\xff" + big});
    }
    for (const std::string& file : files) {
      const Outcome outcome = from_file(file);
      EXPECT_EQ(outcome.config.name + outcome.config.data_dir, "ad")
          << testing::PrintToString(file);
    }
  }
}

TEST(Yaml, ErrorsNameTheLineAndTheValidForms) {
  const std::pair<std::string, const char*> cases[] = {
      {"name: a\rmax-txn-ops: x",
       "/config.yaml: line 2: invalid value \"x\" for max-txn-ops: expected a whole number"},
      {"max-txn-ops: -1", "not negative"},
      {"max-txn-ops: 1.5", "expected a whole number"},
      {"backup-url: off", "expected a string, but YAML reads this word as a boolean"},
      {"name: [a]", "expected a string, not a list"},
      {"log-outputs: [[a]]", "expected a list of strings"},
      {"feature-gates: {AllAlpha: true}", "NAME=true"},
      {"backup-retention-age: 1 week", "such as 500ms, 30s, 5m, 168h or 7d"},
      {"name: \"a\nbackup-url: /b\n", "no closing quote"},
      {"name: 'a\r\nbackup-url: /b\r\n", "no closing quote"},
      {"pre-vote: maybe", "expected true or false"},
      {"ETCD_NAME=a", "line 1: expected lines of the form \"key: value\""},
      {"client-transport-security: tls", "under client-transport-security"},
      {"name: a\n\x04\nbackup-url: /b", "line 2: control character 0x04"},
      {std::string(64, '\0'), "control character 0x00"},
      {"feature-gates: Foo=true", "unrecognized feature gate: Foo"},
      {"heartbeat-interval: 0", "--heartbeat-interval must be >0 (set to 0ms)"},
      {"listen-client-urls: ftp://x", "for listen-client-urls: URL scheme must be http, https"},
      {"discovery-config: {token: x}",
       "both --discovery-token and --discovery-endpoints must be set"},
  };
  for (const auto& [text, error] : cases) EXPECT_THAT(error_of(from_file(text)), HasSubstr(error));
  for (const char* text : {"a: b: c", "{", "a: [", "- a\nb: c", "\t- x", "*a"}) {
    EXPECT_THAT(error_of(from_file(text)), testing::ContainsRegex("line [0-9]+: .*expected"))
        << text;
  }
}

// A list that names itself, deep nesting and keys that are no scalars end in an error or are
// ignored.
TEST(Yaml, HostileInput) {
  std::string deep = "name: ";
  for (int i = 0; i < 100000; ++i) deep.push_back('[');
  EXPECT_THAT(error_of(from_file(deep)), HasSubstr("invalid YAML"));
  EXPECT_EQ(from_file("? [a, b]\n: x\nname: ok\n").config.name, "ok");
  std::string laughs = "a: &a [x]\n";
  for (char c = 'b'; c < 'z'; ++c) {
    laughs += std::string(1, c) + ": &" + c + " [*" + static_cast<char>(c - 1) + ", *" +
              static_cast<char>(c - 1) + "]\n";
  }
  EXPECT_EQ(from_file(laughs + "name: ok\n").config.name, "ok");
  EXPECT_EQ(from_file("name: a\nname: b\n").config.name, "b");
}

}  // namespace
}  // namespace keelson::config
