// When the database file is brought up to date, and when the WAL records that.
#include "backends/native/database/checkpoint_schedule.h"

#include <gtest/gtest.h>

namespace keelson::native {
namespace {

using Due = CheckpointSchedule::Due;
using std::chrono::seconds;

constexpr CheckpointSchedule::Limits kLimits{.record_bytes = 64 << 20,
                                             .record_entries = 10'000,
                                             .request_interval = std::chrono::milliseconds(40)};

// The first whole second at which that is due, or -1.
int first_due(CheckpointSchedule schedule, const CheckpointSchedule::Observation& state, Due what) {
  for (int second = 0; second < 1000; ++second) {
    if (schedule.due({seconds(second)}, state) == what) return second;
  }
  return -1;
}

TEST(CheckpointSchedule, SavesAWriteWithinTwoSecondsAndRecordsItWithinThirty) {
  const CheckpointSchedule schedule(kLimits, 7);
  EXPECT_EQ(first_due(schedule, {.applied = 8, .saved = 7}, Due::kSave), 2);
  EXPECT_EQ(first_due(schedule, {.applied = 8, .saved = 8}, Due::kSave), -1);
  EXPECT_EQ(first_due(schedule, {.applied = 8, .saved = 8}, Due::kSaveAndRecord), 30);
  EXPECT_EQ(first_due(schedule, {.applied = 7, .saved = 7}, Due::kSaveAndRecord), -1);
}

TEST(CheckpointSchedule, RecordsAtOnceAfterEnoughBytesOrEntries) {
  CheckpointSchedule schedule(kLimits, 7);
  EXPECT_EQ(schedule.due({}, {.applied = 10'006, .saved = 7}), Due::kNothing);
  EXPECT_EQ(schedule.due({}, {.applied = 10'007, .saved = 7}), Due::kSaveAndRecord);
  schedule.on_recorded({}, 10'007, 1 << 20);
  EXPECT_EQ(schedule.due({}, {10'008, 10'007, 65 << 20}), Due::kNothing);
  EXPECT_EQ(schedule.due({}, {10'008, 10'007, 66 << 20}), Due::kSaveAndRecord);
}

TEST(CheckpointSchedule, SavesEarlyOnlyUnderAHeavyLoad) {
  CheckpointSchedule::Limits limits = kLimits;
  limits.heavy_load_bytes = 2 << 20;
  // A small write comes first. A second later, the WAL has grown by `bytes` within that time.
  const auto due_after = [&](int milliseconds, uint64_t bytes) {
    CheckpointSchedule schedule(limits, 7);
    for (const int second : {0, 1})
      EXPECT_EQ(schedule.due({seconds(second)}, {.applied = 8, .saved = 7}), Due::kNothing);
    const Due due = schedule.due({std::chrono::milliseconds(1000 + milliseconds)},
                                 {.applied = 9, .saved = 7, .wal_bytes = bytes});
    EXPECT_EQ(schedule.is_under_heavy_load(), due == Due::kSave);
    return due;
  };
  EXPECT_EQ(due_after(100, 2 << 20), Due::kSave);
  EXPECT_EQ(due_after(10, 1536 << 10), Due::kNothing);
  EXPECT_EQ(due_after(900, 14 << 20), Due::kNothing);
  EXPECT_EQ(due_after(900, 15 << 20), Due::kSave);
}

TEST(CheckpointSchedule, SpacesOutWhatTheStoreAsksFor) {
  CheckpointSchedule schedule(kLimits, 7);
  const CheckpointSchedule::Observation asked{.applied = 8, .saved = 7, .requested = true};
  EXPECT_EQ(schedule.due({}, asked), Due::kSave);
  schedule.on_saved({});
  EXPECT_EQ(schedule.due({std::chrono::milliseconds(39)}, asked), Due::kNothing);
  EXPECT_EQ(schedule.due({std::chrono::milliseconds(40)}, asked), Due::kSave);
}

TEST(CheckpointSchedule, RetriesAfterTimeOrMoreLog) {
  CheckpointSchedule schedule(kLimits, 7);
  schedule.on_failed({}, 65 << 20);
  EXPECT_EQ(first_due(schedule, {8, 7, 66 << 20, true}, Due::kSave), 5);
  EXPECT_EQ(schedule.due({}, {8, 7, 74 << 20}), Due::kSaveAndRecord);
}

}  // namespace
}  // namespace keelson::native
