// The quota and the retention stand in nearly every written-down configuration of etcd.
#include "shim/config/auto_compaction.h"

#include <gtest/gtest.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using std::chrono::hours;
using std::chrono::minutes;

TEST(AutoCompaction, ReadsRetentionsAsEtcdDoes) {
  struct Row {
    const char *mode, *retention;
    base::Duration period;
    int64_t revisions;
  };
  for (const Row& c :
       {Row{"periodic", "8", hours(8), 0}, Row{"periodic", "30m", minutes(30), 0},
        Row{"periodic", "0", hours(0), 0}, Row{"periodic", "", hours(0), 0},
        Row{"revision", "1000", hours(0), 1000}, Row{"revision", "2us", hours(0), 2000}}) {
    AutoCompaction read;
    EXPECT_EQ(parse_auto_compaction(c.mode, c.retention, read), "") << c.retention;
    EXPECT_EQ(read.period, c.period) << c.retention;
    EXPECT_EQ(read.revisions, c.revisions) << c.retention;
  }
}

TEST(AutoCompaction, RefusesWhatIsNoRetention) {
  for (const char* retention : {"x", " 0", "0 ", "-1", "-1h", "1_000", "99999999999999999999"}) {
    AutoCompaction read;
    EXPECT_NE(parse_auto_compaction("periodic", retention, read), "") << retention;
  }
}

TEST(AutoCompaction, StandsInTheConfigurationBesideTheQuota) {
  Outcome outcome = run({{"--quota-backend-bytes=8589934592", "--auto-compaction-mode=revision",
                          "--auto-compaction-retention=1000"},
                         {},
                         {}});
  EXPECT_EQ(outcome.exit_code, -1) << outcome.err;
  EXPECT_EQ(outcome.config.values.integer("quota-backend-bytes"), 8589934592);
  EXPECT_EQ(outcome.config.auto_compaction.revisions, 1000);
  EXPECT_EQ(run({{"--auto-compaction-retention= 0"}, {}, {}}).exit_code, 1);
}

}  // namespace
}  // namespace keelson::config
