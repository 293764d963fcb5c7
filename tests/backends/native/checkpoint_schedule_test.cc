// member/snap/db was rewritten only after 64 MiB of log, so a copy of it could be months old.
#include "backends/native/checkpoint_schedule.h"

#include <gtest/gtest.h>

namespace keelson::native {
namespace {

// The first whole second at which a checkpoint is due, or -1.
int first_due(CheckpointSchedule schedule, const CheckpointSchedule::Observation& state) {
  for (int second = 0; second < 1000; ++second) {
    if (schedule.due({std::chrono::seconds(second)}, state)) return second;
  }
  return -1;
}

CheckpointSchedule just_saved() {
  CheckpointSchedule out;
  out.on_saved({});
  return out;
}

TEST(CheckpointSchedule, BoundsTheAgeByTheSizeOfTheFile) {
  EXPECT_EQ(first_due(just_saved(), {true, true, 20'000}), 30);
  EXPECT_EQ(first_due(just_saved(), {true, true, 50 << 20}), 130);
  EXPECT_EQ(first_due(just_saved(), {true, true, uint64_t{8} << 30}), 300);
}

TEST(CheckpointSchedule, HurriesWithoutALeaderAndAfterAStart) {
  EXPECT_EQ(first_due(just_saved(), {true, false, 1 << 30}), 2);
  EXPECT_EQ(first_due({}, {true, true, 1 << 30}), 5);
}

TEST(CheckpointSchedule, SnapshotCountNeverRewritesALargeFileForASmallLog) {
  const auto due = [](uint64_t entries, uint64_t file_mib, uint64_t log_mib) {
    return native::CheckpointSchedule(100).due(
        {}, {true, true, file_mib << 20, entries, log_mib << 20});
  };
  EXPECT_FALSE(due(99, 1, 0));
  EXPECT_TRUE(due(100, 1, 0));
  EXPECT_FALSE(due(100'000, 20, 19));
  EXPECT_TRUE(due(100, 20, 20));
}

TEST(CheckpointSchedule, LeavesACurrentFileAlone) {
  EXPECT_EQ(first_due({}, {false, false, 0}), -1);
}

TEST(CheckpointSchedule, BacksOffAfterAFailure) {
  CheckpointSchedule schedule;
  schedule.on_failed({});
  EXPECT_EQ(first_due(schedule, {true, false, 0}), 30);
}

}  // namespace
}  // namespace keelson::native
