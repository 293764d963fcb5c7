// What counts against the free space of the disk.
#include "backends/native/space/disk_ledger.h"

#include <gtest/gtest.h>

#include "tests/backends/native/native_harness.h"

namespace keelson::native {
namespace {

using backends::DiskSpace;

class DiskLedgerTest : public testing::Test {
 protected:
  static constexpr int64_t kMegabyte = 1'000'000, kReserve = 24 * kMegabyte;

  DiskLedgerTest() { disk_.set_capacity(kReserve + 100 * kMegabyte); }

  tests::SimDisk disk_{1};
  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  const NativeOptions options_ = {};
  const NativeParts parts_{disk_, digests_, clock_, threads_, logger_, metrics_};
  const Directory directory_{options_, parts_};
  DiskLedger ledger_{disk_, directory_, options_};
};

TEST_F(DiskLedgerTest, AWriteCountsFromItsProposalUntilACheckpointHasItsIndex) {
  ledger_.measure({});
  base::ByteAccount::Reservation proposed = ledger_.proposed().reserve(26 * kMegabyte);
  base::ByteAccount::Reservation queued = ledger_.queued().reserve(25 * kMegabyte);
  EXPECT_EQ(disk_space_of(ledger_.level()), DiskSpace::kExhausted);
  proposed.release();
  queued.release();
  for (uint64_t index = 1; index <= 30; ++index) ledger_.add_written(kMegabyte, Index(index));
  EXPECT_EQ(ledger_.left(), 40 * kMegabyte);
  ledger_.measure({.saved = Index(10)});
  EXPECT_EQ(ledger_.left(), 80 * kMegabyte);
  ledger_.measure({.saved = Index(30)});
  EXPECT_EQ(ledger_.left(), 100 * kMegabyte);
}

TEST_F(DiskLedgerTest, FreePagesKeepADiskFromBeingShortOfSpace) {
  disk_.set_capacity(kReserve + 40 * kMegabyte);
  ledger_.measure({.saved = {}, .reusable = 30 * kMegabyte});
  EXPECT_FALSE(ledger_.level() >= DiskLevel::kShort);
  ledger_.measure({.saved = {}, .reusable = 30 * kMegabyte, .grew = true});
  EXPECT_TRUE(ledger_.level() >= DiskLevel::kShort) << "they are too scattered";
  ledger_.measure({.saved = {}, .reusable = 20 * kMegabyte});
  EXPECT_TRUE(ledger_.level() >= DiskLevel::kShort);
  EXPECT_EQ(disk_space_of(ledger_.level()), DiskSpace::kEnough);
}

TEST_F(DiskLedgerTest, AFileThatCannotGrowOutweighsTheFigures) {
  ledger_.measure({.saved = {}, .cannot_grow = true});
  EXPECT_EQ(disk_space_of(ledger_.level()), DiskSpace::kExhausted);
}

// Otherwise one full member raises NOSPACE while the others could still take 48 MB of writes.
TEST_F(DiskLedgerTest, AShortDiskMayHaveSpareRoom) {
  ledger_.measure({});
  const base::ByteAccount::Reservation first = ledger_.proposed().reserve(26 * kMegabyte);
  EXPECT_EQ(ledger_.level(), DiskLevel::kShort);
  EXPECT_TRUE(ledger_.has_spare_room());
  const base::ByteAccount::Reservation second = ledger_.proposed().reserve(1);
  EXPECT_FALSE(ledger_.has_spare_room());
}

TEST(DiskLevel, FallsAsSpaceReturns) {
  constexpr DiskScale kScale{.segment = 64, .slack = 24};
  const auto first_left_below = [&](DiskLevel level, int64_t reusable) {
    int64_t left = -10;
    for (; disk_level(left, reusable, kScale) >= level; ++left)
      EXPECT_GE(disk_level(left, reusable, kScale), disk_level(left + 1, reusable, kScale));
    return left;
  };
  EXPECT_EQ(first_left_below(DiskLevel::kExhausted, 1000), 0);
  EXPECT_EQ(first_left_below(DiskLevel::kLow, 1000), 12);
  EXPECT_EQ(first_left_below(DiskLevel::kShort, 1000), 12);
  EXPECT_EQ(first_left_below(DiskLevel::kShort, 0), 64);
  EXPECT_EQ(first_left_below(DiskLevel::kTight, 1000), 192);
}

}  // namespace
}  // namespace keelson::native
