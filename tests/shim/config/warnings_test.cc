// Settings that are ignored or that make clients fail are named at startup.
#include <gmock/gmock.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

// Each note with advice, as "SUBJECT: MESSAGE. ADVICE", after "info " if it may be intended.
std::vector<std::string> problems(const Outcome& outcome) {
  EXPECT_EQ(outcome.exit_code, -1) << outcome.err;
  std::vector<std::string> out;
  for (const Note& note : outcome.notes) {
    if (note.advice.empty()) continue;
    EXPECT_EQ(note.level, base::LogLevel::kWarn);
    out.push_back((note.may_be_intended ? "info " : "") + note.fields.at(0).second + ": " +
                  note.message + ". " + note.advice);
  }
  return out;
}

// They were ignored without a word. protections_test.cc has those that stop the start.
TEST(Warnings, NameEachFlagAndVariableBesideTheFile) {
  const Outcome outcome = run({{"--wal-dir=/w", "--config-file=/config.yaml", "--name=a",
                                "--discovery-password=hunter2", "--raft-read-timeout=9s"},
                               {{"ETCD_DISCOVERY_USER", "u:hunter2"},
                                {"ETCD_CONFIG_FILE", "/other"},
                                {"ETCD_DATA_DIR", ""},
                                {"ETCD_SERVICE_HOST", "x"},
                                {"KINE_DEBUG", "true"}},
                               "name: a"});
  EXPECT_EQ(outcome.config.values.text("wal-dir"), "");
  using testing::StartsWith;
  EXPECT_THAT(problems(outcome),
              UnorderedElementsAre(
                  "--wal-dir: flag is ignored because a configuration file is used. "
                  "Remove it, and set wal-dir in the file.",
                  StartsWith("info --name: "), StartsWith("--discovery-password: "),
                  testing::AllOf(StartsWith("--raft-read-timeout: "), HasSubstr("no key for it")),
                  StartsWith("ETCD_DISCOVERY_USER: environment variable is ignored"),
                  StartsWith("ETCD_CONFIG_FILE: "), StartsWith("KINE_DEBUG: ")));
  EXPECT_THAT(problems(outcome), testing::Each(testing::Not(HasSubstr("hunter2"))));
  EXPECT_THAT(problems(run({{}, {{"ETCD_CONFIG_FILE", "/config.yaml"}}, "name: a"})), IsEmpty());
}

TEST(Warnings, NameWhatTheFileSaysInVain) {
  const std::string cases[][2] = {
      {"log_level: info", "Did you mean log-level, at the top level?"},
      {"--data-dir: /d", "Did you mean data-dir,"},
      {"snapsot-count: 5", "Did you mean snapshot-count,"},
      {"cert-file: c", "cert-file, indented under client-transport-security?"},
      {"client-transport-security.cert-file: c", "indented under client-transport-security?"},
      {"peer-transport-security: {certfile: c}", "indented under peer-transport-security?"},
      {"client-transport-security: {log-level: info}", "log-level, at the top level?"},
      {"raft-read-timeout: 9s", "only works as a flag"},
      {"name: a\npassword:hunter2\n", "password: unknown key"},
      {"colour: red", "colour: unknown key"},
      {"socket-options: {reuse-port: true}\nSocket-Options: {}", "key is repeated"},
      {"name: a\n---\nlog-level: info", "only the first YAML document"},
      {"  name: a\nlog-level: info", "only the first YAML document"},
      {"# name: a", "has no settings"}};
  for (const auto& [text, warning] : cases) {
    EXPECT_THAT(problems(from_file(text)), ElementsAre(HasSubstr(warning))) << text;
  }
  for (const char* text : {"---\nname: a\n...\n", "name: a\n---\n", "name: a\n---\n# end\n"}) {
    EXPECT_THAT(problems(from_file(text)), IsEmpty()) << text;
  }
}

TEST(Warnings, SuggestTheSpellingOfFlagsAndVariables) {
  EXPECT_THAT(run({{"--bakup-url=/b"}, {}, ""}).err, HasSubstr("\nDid you mean --backup-url?\n"));
  EXPECT_THAT(problems(run({{}, {{"ETCD_LOGLEVEL", "info"}, {"ETCD_PORT", "1"}}, ""})),
              ElementsAre(HasSubstr("Did you mean ETCD_LOG_LEVEL?")));
}

TEST(Warnings, CompareAdvertisedUrlsWithListeners) {
  const std::string cases[][3] = {
      {"http://127.0.0.1:1", "http://localhost:1", ""},
      {"http://0.0.0.0:1", "http://10.0.0.1:1", ""},
      {"http://10.0.0.1:1", "http://m1.example:1", ""},
      {"http://127.0.0.1:1,https://10.0.0.1:1", "https://m1.example:1", ""},
      {"unix:///s", "unix:///s", ""},
      {"unix:///s", "unix:///t", "^unix:///t: the server does not listen"},
      {"https://0.0.0.0:1", "http://10.0.0.1:1", "^http://10.0.0.1:1: .* another scheme"},
      {"http://127.0.0.1:1", "http://127.0.0.1:2", "^http://127.0.0.1:2: .* does not listen"},
      {"http://127.0.0.1:1", "http://10.0.0.1:1", "^http://10.0.0.1:1: .* does not listen"},
      {"http://10.0.0.1:1", "http://localhost:1", "^http://localhost:1: .* does not listen"},
      {"http://0.0.0.0:1", "http://proxy.example:2", "^info .* does not listen"},
      {"http://0.0.0.0:1", "http://0.0.0.0:1", "^info .* other machines cannot use"}};
  for (const auto& [listen, advertise, warning] : cases) {
    const auto found = problems(
        run({{"--listen-client-urls=" + listen, "--advertise-client-urls=" + advertise}, {}, ""}));
    ASSERT_EQ(found.size(), warning.empty() ? 0u : 1u) << listen << " " << advertise;
    EXPECT_THAT(found, testing::Each(testing::ContainsRegex(warning)));
  }
  // The file, unlike the command line, may leave the advertised URL at its default.
  EXPECT_THAT(
      problems(from_file("listen-client-urls: http://10.0.0.1:2379")),
      ElementsAre(testing::StartsWith("http://localhost:2379: the server does not listen")));
}

TEST(Warnings, NameSettingsThatMakeClientsFail) {
  const std::pair<std::vector<std::string>, const char*> cases[] = {
      {{"--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1",
        "--client-cert-auth"},
       "Set --trusted-ca-file"},
      {{"--listen-peer-urls=https://127.0.0.1:1", "--peer-client-cert-auth"},
       "Set --peer-trusted-ca-file"},
      {{"--initial-advertise-peer-urls=https://127.0.0.1:2380"}, "peer URL has another scheme"},
      {{"--max-request-bytes=10"}, "--max-request-bytes=10: a limit is so low"},
      {{"--quota-backend-bytes=8"}, "--quota-backend-bytes=8: a limit is so low"},
      {{"--memory-limit-bytes=512"}, "--memory-limit-bytes=512: a limit is so low"},
      {{"--max-txn-ops=0"}, "rejects every transaction"},
      {{"--max-concurrent-streams=1"}, "hold a stream"},
      {{"--grpc-keepalive-min-time=1m"}, "disconnects clients"},
      {{"--auto-compaction-mode=revision", "--auto-compaction-retention=1h"}, "disables automatic"},
      {{"--backup-url=/b", "--backup-retention-age=6m"}, "m means minutes"},
      {{"--backup-url=/b", "--backup-retention-age=2.592s"}, "means nanoseconds"},
      {{"--metrics=all"}, "basic or extensive"}};
  for (const auto& [flags, warning] : cases) {
    EXPECT_THAT(problems(run({flags, {}, ""})), ElementsAre(HasSubstr(warning)));
  }
  EXPECT_THAT(problems(run({})), IsEmpty());
  EXPECT_THAT(problems(run({{"--endpoint=sqlite"}, {}, ""})), IsEmpty());
}

}  // namespace
}  // namespace keelson::config
