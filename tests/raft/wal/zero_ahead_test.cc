// When zeros are written ahead of the records, and that they overwrite none.
#include "raft/wal/zero_ahead.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/raft/wal/small_log.h"
#include "tests/support/sim_disk.h"

namespace keelson::wal {
namespace {

// The zeros for 10 MiB of records, whose batches have these sizes in turn.
uint64_t zeros_for(const std::vector<uint64_t>& batches) {
  ZeroAhead rule;
  uint64_t zeros = 0;
  for (uint64_t written = 0, i = 0; written < (10 << 20); ++i) {
    written += batches[i % batches.size()];
    zeros += rule.on_sync(written);
  }
  return zeros;
}

TEST(ZeroAhead, KeepsAheadOfSmallBatches) {
  EXPECT_EQ(zeros_for({4096}), 10u << 20);
}

TEST(ZeroAhead, WritesNothingForLargeBatchesEvenBesideSmallOnes) {
  EXPECT_EQ(zeros_for({32 << 10}), 0u);
  EXPECT_EQ(zeros_for({100, 100 << 10}), 0u);
}

TEST(ZeroAhead, WritesNothingAtAStart) {
  EXPECT_EQ(ZeroAhead().on_sync(100), 0u);
}

TEST(ZeroAhead, AWholeSegmentIsFilledOnlyWhereSpaceCannotBeReserved) {
  constexpr int kSteps = 20;
  const auto syncs_of_two_segments = [](bool cannot_reserve) {
    const WalOptions with = options(ZeroAhead::kStepBytes * kSteps);
    tests::SimDisk disk(1);
    disk.cannot_reserve = cannot_reserve;
    int syncs = 0;
    disk.on_sync = [&syncs] { ++syncs; };
    EXPECT_OK(Wal::create(disk, with, "meta"));
    EXPECT_OK(reopen(disk, with)->prepare_spare());
    return syncs;
  };
  EXPECT_LT(syncs_of_two_segments(false), kSteps);
  EXPECT_EQ(syncs_of_two_segments(true), syncs_of_two_segments(false) + 2 * kSteps);
}

TEST(ZeroAhead, LeavesTheRecordsAndTheSizeOfASegment) {
  const WalOptions with = options(ZeroAhead::kStepBytes * 5 / 2);
  tests::SimDisk disk(1);
  ASSERT_OK(Wal::create(disk, with, "meta"));
  std::unique_ptr<Wal> wal = reopen(disk, with);
  std::vector<std::string> expected;
  while (wal->bytes_written() < ZeroAhead::kStepBytes * 9 / 4) {
    expected.emplace_back(5000, static_cast<char>('a' + expected.size() % 26));
    append(*wal, expected.size(), expected.back());
  }
  wal.reset();
  disk.crash();
  EXPECT_TRUE(all_data(disk) == expected);
  EXPECT_EQ(disk.contents("/wal/" + SegmentName().text()).size(), with.segment_bytes);
}

}  // namespace
}  // namespace keelson::wal
