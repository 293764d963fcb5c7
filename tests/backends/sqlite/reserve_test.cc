// When a volume counts as full, and how the reserve follows the need. compat/sql fills real ones.
#include "backends/sqlite/reserve.h"

#include <gtest/gtest.h>

#include "tests/support/sim_disk.h"

namespace keelson::sqlite {
namespace {

constexpr int64_t kMegabyte = 1 << 20;

TEST(Room, IsExhaustedOnlyIfTheFileSystemRefusesAndLittleIsLeft) {
  Room room{.refused = false, .available = 0, .pending = 100, .working = 40};
  EXPECT_FALSE(is_exhausted(room, false));
  EXPECT_FALSE(is_exhausted(room, true));
  room.refused = true;
  room.available = 139;
  EXPECT_TRUE(is_exhausted(room, false));
  room.available = 140;
  EXPECT_FALSE(is_exhausted(room, false));
  EXPECT_TRUE(is_exhausted(room, true));
  room.available = 150;
  EXPECT_FALSE(is_exhausted(room, true));
}

TEST(Room, ForRecoveryIsNotGivenToLargeBatches) {
  Room room{.refused = true, .available = 16 * kMegabyte, .working = 16 * kMegabyte};
  EXPECT_TRUE(has_room_for(room, 2 * kMegabyte));
  EXPECT_FALSE(has_room_for(room, 4 * kMegabyte));
  room.available = 0;
  EXPECT_TRUE(has_room_for(room, 1000));
  room.refused = false;
  EXPECT_TRUE(has_room_for(room, 4 * kMegabyte));
}

class ReserveTest : public testing::Test {
 protected:
  // As a tmpfs without a limit, or a disk whose free blocks are kept for root.
  class Disk final : public tests::SimDisk {
   public:
    Disk() : SimDisk(1) {}
    absl::StatusOr<uint64_t> free_bytes(const std::string& path) override {
      if (!reports_size) return 0;
      return SimDisk::free_bytes(path);
    }
    bool reports_size = true;
  };

  ReserveTest() {
    disk_.set_capacity(100 * kMegabyte);
    other_ = disk_.open("/other", base::OpenMode::kCreate, 0600).value();
  }
  void fill() { EXPECT_FALSE(other_->allocate(200 * kMegabyte).ok()); }
  static bool exhausted(Reserve& reserve, int64_t free_page_bytes = 0) {
    reserve.refill(0, [&] { return free_page_bytes; });
    return reserve.exhausted();
  }

  Disk disk_;
  std::unique_ptr<base::File> other_;
};

TEST_F(ReserveTest, NeedsNoFiguresFromTheFileSystem) {
  disk_.reports_size = false;
  Reserve reserve(disk_, "/db");
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_GE(reserve.room().available, 16 * kMegabyte);
}

TEST_F(ReserveTest, ThatCannotBeCreatedProvesNothing) {
  Reserve reserve(disk_, "/missing/db");
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_EQ(reserve.room().available, 0);
}

TEST_F(ReserveTest, LeavesMostOfATinyVolumeToTheData) {
  disk_.set_capacity(12 * kMegabyte);
  Reserve reserve(disk_, "/db");
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_LE(reserve.room().available, 3 * kMegabyte);
}

TEST_F(ReserveTest, FollowsTheExpectedGrowthAndOutlivesTheProcess) {
  {
    Reserve reserve(disk_, "/db");
    reserve.expect_growth(40 * kMegabyte);
    EXPECT_FALSE(exhausted(reserve));
  }
  fill();
  Reserve reserve(disk_, "/db");
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_GT(reserve.room().available, 56 * kMegabyte) << "the need is not known yet";
  reserve.expect_growth(0);
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_LT(reserve.room().available, 40 * kMegabyte);
}

TEST_F(ReserveTest, IsSpentOnlyAsFarAsAWriteNeedsIt) {
  Reserve reserve(disk_, "/db");
  EXPECT_FALSE(exhausted(reserve));
  const int64_t whole = reserve.room().available;
  fill();
  const std::unique_ptr<base::File> database =
      disk_.open("/db", base::OpenMode::kCreate, 0600).value();
  reserve.spend(false, [&] { return database->allocate(10 * kMegabyte).ok(); });
  EXPECT_FALSE(exhausted(reserve, 20 * kMegabyte)) << "free pages are room too";
  EXPECT_TRUE(exhausted(reserve));
  EXPECT_EQ(reserve.room().available, whole - 10 * kMegabyte);

  reserve.refill(kMegabyte, [] { return int64_t{0}; });
  reserve.spend(true, [] { return false; });
  EXPECT_EQ(reserve.held(), kMegabyte) << "the WAL can still be copied";
  reserve.spend(false, [] { return false; });
  fill();
  EXPECT_TRUE(exhausted(reserve));
  EXPECT_EQ(reserve.room().available, 0);
  ASSERT_TRUE(other_->truncate(0).ok());
  EXPECT_FALSE(exhausted(reserve));
  EXPECT_EQ(reserve.room().available, whole);
}

}  // namespace
}  // namespace keelson::sqlite
