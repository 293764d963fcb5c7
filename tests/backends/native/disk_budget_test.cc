// What counts against the free space of the disk.
#include "backends/native/database/disk_budget.h"

#include <gtest/gtest.h>

#include "tests/backends/native/native_harness.h"

namespace keelson::native {
namespace {

using backends::DiskSpace;

class DiskBudgetTest : public testing::Test {
 protected:
  static constexpr int64_t kMegabyte = 1'000'000, kReserve = 24 * kMegabyte;

  DiskBudgetTest() { disk_.set_capacity(kReserve + 100 * kMegabyte); }

  tests::SimDisk disk_{1};
  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  const NativeOptions options_ = {};
  const NativeParts parts_{disk_, digests_, clock_, threads_, logger_, metrics_};
  const Directory directory_{options_, parts_};
  DiskBudget budget_{disk_, directory_, options_};
};

TEST_F(DiskBudgetTest, AWriteCountsFromItsProposalUntilACheckpointHasItsIndex) {
  budget_.measure({});
  budget_.add_queued(51 * kMegabyte);
  EXPECT_EQ(budget_.space(), DiskSpace::kExhausted);
  budget_.add_queued(-51 * kMegabyte);
  for (uint64_t index = 1; index <= 30; ++index) budget_.add_written(kMegabyte, Index(index));
  EXPECT_EQ(budget_.left(), 40 * kMegabyte);
  budget_.measure({.saved = Index(10)});
  EXPECT_EQ(budget_.left(), 80 * kMegabyte);
  budget_.measure({.saved = Index(30)});
  EXPECT_EQ(budget_.left(), 100 * kMegabyte);
}

TEST_F(DiskBudgetTest, FreePagesKeepADiskFromBeingShortOfSpace) {
  disk_.set_capacity(kReserve + 40 * kMegabyte);
  budget_.measure({.saved = {}, .reusable = 30 * kMegabyte});
  EXPECT_FALSE(budget_.state().short_of_space);
  budget_.measure({.saved = {}, .reusable = 30 * kMegabyte, .grew = true});
  EXPECT_TRUE(budget_.state().short_of_space) << "they are too scattered";
  budget_.measure({.saved = {}, .reusable = 20 * kMegabyte});
  EXPECT_TRUE(budget_.state().short_of_space);
  EXPECT_EQ(budget_.space(), DiskSpace::kEnough);
}

TEST_F(DiskBudgetTest, AFileThatCannotGrowOutweighsTheFigures) {
  budget_.measure({.saved = {}, .cannot_grow = true});
  EXPECT_EQ(budget_.space(), DiskSpace::kExhausted);
}

}  // namespace
}  // namespace keelson::native
