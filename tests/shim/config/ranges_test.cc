// Out-of-range values are adjusted, and never prevent a start.
#include <gtest/gtest.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

TEST(Ranges, AdjustsValues) {
  const std::string cases[][3] = {{"bcrypt-cost", "3", "10"},
                                  {"bcrypt-cost", "31", "31"},
                                  {"auth-token-ttl", "0", "300"},
                                  {"auth-token-ttl", "18446744073709551615", "2147483647"},
                                  {"warning-unary-request-duration", "0s", "300ms"},
                                  {"distributed-tracing-sampling-rate", "1000001", "1000000"},
                                  {"raft-read-timeout", "1s", "5s"},
                                  {"raft-write-timeout", "9s", "9s"},
                                  {"compaction-batch-limit", "-1", "0"},
                                  {"datastore-poll-interval", "1m", "1s"}};
  for (const auto& [flag, given, used] : cases) {
    const Outcome outcome = run({{"--endpoint=sqlite", "--" + flag, given}, {}, ""});
    EXPECT_EQ(outcome.exit_code, -1) << flag;
    EXPECT_EQ(outcome.config.values.text(flag), used) << flag;
  }
  EXPECT_TRUE(
      has_note(run({{"--raft-read-timeout=1s"}, {}, ""}), "flag value is out of range; using 5s"));
}

}  // namespace
}  // namespace keelson::config
