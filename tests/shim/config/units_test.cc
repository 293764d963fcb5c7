// Sizes and durations mean the same in flags, variables and the file.
#include <gmock/gmock.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;

TEST(Units, WorkInEverySource) {
  const std::string cases[][3] = {{"quota-backend-bytes", "8GB", "8000000000"},
                                  {"quota-backend-bytes", "8_589_934_592", "8589934592"},
                                  {"quota-backend-bytes", "-1", "-1"},
                                  {"memory-limit-bytes", "512MiB", "536870912"},
                                  {"memory-start-limit-bytes", "512Mi", "536870912"},
                                  {"value-cache-bytes", "1", "1"},
                                  {"max-request-bytes", "1.5MiB", "1572864"},
                                  {"max-request-bytes", "500B", "500"},
                                  {"bootstrap-defrag-threshold-megabytes", "1GiB", "1024"},
                                  {"election-timeout", "2.5s", "2500"},
                                  {"heartbeat-interval", "50ms", "50"},
                                  {"auth-token-ttl", "1d", "86400"},
                                  {"self-signed-cert-validity", "730d", "2"}};
  for (const auto& [flag, given, used] : cases) {
    for (const Outcome& outcome :
         {run({{"--" + flag + "=" + given}, {}, ""}), run({{}, {{env_name(flag), given}}, ""}),
          from_file(flag + ": " + given), from_file(flag + ": '" + given + "'")}) {
      EXPECT_EQ(outcome.exit_code, -1) << flag << "=" << given;
      EXPECT_EQ(outcome.config.values.text(flag), used) << flag << "=" << given;
    }
  }
  for (const char* age : {"7d", "168h", "'6d24h'", "604800000000000"}) {
    const Outcome outcome = from_file(std::string("backup-retention-age: ") + age);
    EXPECT_EQ(outcome.config.values.duration("backup-retention-age"), 168h) << age;
  }
  EXPECT_EQ(from_file("auto-compaction-retention: 7d").config.auto_compaction.period, 168h);
  EXPECT_EQ(from_file("auto-compaction-retention: 7").config.auto_compaction.period, 7h);
  EXPECT_EQ(
      run({{"--endpoint=sqlite", "--compact-interval=1d"}, {}, ""}).config.auto_compaction.period,
      24h);
}

TEST(Units, EveryFlagThatIsNamedLikeASizeOrADurationTakesOne) {
  for (const FlagSpec& spec : flag_table()) {
    for (const std::string_view suffix :
         {"bytes", "-timeout", "-time", "-interval", "-ttl", "-age", "-duration"}) {
      if (!spec.name.ends_with(suffix)) continue;
      EXPECT_EQ(Values().set(find_flag(spec.name), suffix == "bytes" ? "1GB" : "1d"), "")
          << spec.name;
    }
  }
}

// "backup-retention-age: 7" was 7 ns, and deleted all backups but the newest.
TEST(Units, ABareNumberThatCanOnlyBeAMistakeIsRefused) {
  const std::string cases[][2] = {
      {"backup-retention-age: 7", "nanoseconds"},
      {"backup-retention-age: '7'", "nanoseconds"},
      {"backup-retention-age: 999999999", "nanoseconds"},
      {"grpc-keepalive-interval: 7200000", "nanoseconds"},
      {"grpc-keepalive-timeout: 20", "nanoseconds"},
      {"discovery-config: {client: {dial-timeout: 2000}}", "nanoseconds"},
      {"election-timeout: 5\nheartbeat-interval: 1", "milliseconds"},
      {"quota-backend-bytes: 8192", "bytes"},
      {"memory-limit-bytes: 512", "bytes"},
      {"value-cache-bytes: 512", "bytes"},
      {"max-request-bytes: 10", "bytes"}};
  for (const auto& [text, unit] : cases) {
    EXPECT_THAT(error_of(from_file(text)), AllOf(HasSubstr("means " + unit), HasSubstr("such as")))
        << text;
  }
  for (const char* text : {"backup-retention-age: 0", "backup-retention-age: 1000000000",
                           "warning-apply-duration: 1ns", "warning-apply-duration: 1000000",
                           "backend-batch-interval: 100", "quota-backend-bytes: 0"}) {
    EXPECT_EQ(from_file(text).exit_code, -1) << text;
  }
}

TEST(Units, AValueThatDoesNotFitIsRefused) {
  for (const char* flag :
       {"--quota-backend-bytes=9000Pi", "--memory-limit-bytes=-1GB", "--heartbeat-interval=500us",
        "--heartbeat-interval=-1s", "--auth-token-ttl=1500ms", "--backup-retention-age=7",
        "--max-request-bytes=5s", "--max-txn-ops=1k"}) {
    const Outcome outcome = run({{flag}, {}, ""});
    EXPECT_EQ(outcome.exit_code, 2) << flag;
    EXPECT_THAT(outcome.err, HasSubstr(": expected a ")) << flag;
  }
}

}  // namespace
}  // namespace keelson::config
