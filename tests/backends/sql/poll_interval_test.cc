// How often an instance polls a database without notifications.
#include "backends/sql/log/poll_interval.h"

#include <gtest/gtest.h>

namespace keelson::tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(PollInterval, IsShortWhileAnotherInstanceWrites) {
  EXPECT_EQ(sql::poll_interval({}, {true, seconds(0)}), milliseconds(50));
  EXPECT_EQ(sql::poll_interval({}, {true, seconds(29)}), milliseconds(50));
  EXPECT_EQ(sql::poll_interval({}, {false, seconds(1)}), milliseconds(50))
      << "a writer's heartbeats may be late";
}

TEST(PollInterval, LeavesTimeToConfirmAFailoverToQuietInstances) {
  EXPECT_EQ(sql::poll_interval({}, {true, sql::kPeersQuietAfter}), milliseconds(250));
  EXPECT_EQ(sql::poll_interval({}, {true, std::nullopt}), milliseconds(250));
}

TEST(PollInterval, IsLongWithoutOtherInstances) {
  EXPECT_EQ(sql::poll_interval({}, {false, std::nullopt}), seconds(1));
  EXPECT_EQ(sql::poll_interval({}, {false, sql::kPeersQuietAfter}), seconds(1));
}

// --datastore-poll-interval sets both options.
TEST(PollInterval, IsConstantIfTheOperatorSetsIt) {
  sql::SqlOptions options;
  options.poll = options.poll_beside_notifications = milliseconds(100);
  for (const sql::Peers& peers :
       {sql::Peers{true, seconds(0)}, sql::Peers{true, seconds(99)}, sql::Peers{}})
    EXPECT_EQ(sql::poll_interval(options, peers), milliseconds(100));
}

}  // namespace
}  // namespace keelson::tests
