// The disk space and page cache that segments keep.
#include <gtest/gtest.h>

#include "raft/wal/wal.h"
#include "tests/support/new_wal.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

// Records the files that are opened for reading.
class WatchedDisk : public tests::SimDisk {
 public:
  using SimDisk::SimDisk;
  absl::StatusOr<std::unique_ptr<base::File>> open(const std::string& path, base::OpenMode mode,
                                                   uint32_t permissions) override {
    if (mode == base::OpenMode::kRead) opened.push_back(path);
    return SimDisk::open(path, mode, permissions);
  }
  std::vector<std::string> opened;
};

// Two of these fill a segment of 1024 bytes.
void append_entry(Wal& wal, uint64_t index) {
  const std::string data(600, 'x');
  const core::Entry entry{Term(1), Index(index), core::EntryType::kNormal, data};
  ASSERT_TRUE(wal.append({&entry, 1}, {Term(1), MemberId(7), Index(index)}).ok());
  ASSERT_TRUE(wal.sync().ok());
}

// Without its cached pages, each small write to the current segment would read from the disk.
TEST(Wal, OnlyAFinishedSegmentLeavesTheCache) {
  WatchedDisk disk(1);
  const auto wal = tests::new_wal(disk, {.dir = "/wal", .segment_bytes = 1024});
  disk.opened.clear();
  append_entry(*wal, 1);
  wal->uncache_finished();
  EXPECT_TRUE(disk.opened.empty());
  append_entry(*wal, 2);
  wal->uncache_finished();
  wal->uncache_finished();
  EXPECT_EQ(disk.opened, std::vector<std::string>{"/wal/0000000000000000-0000000000000000.wal"});
}

TEST(Wal, OnATightDiskTheLastSegmentGivesBackUnusedSpace) {
  tests::SimDisk disk(1);
  disk.set_capacity(10'000);
  const auto wal = tests::new_wal(disk, {.dir = "/wal", .segment_bytes = 8192});
  const uint64_t free = disk.free_bytes("/wal").value();
  EXPECT_GT(free, 8192u);
  for (uint64_t i = 1; i <= 4; ++i) append_entry(*wal, i);
  Recovered recovered;
  ASSERT_OK(recover(disk, "/wal", Index(0), recovered));
  EXPECT_EQ(recovered.last, Index(4));
}

// --max-wals=0
TEST(Wal, RetainedSegmentsMayBeArchived) {
  tests::SimDisk disk(1);
  const WalOptions unlimited{.dir = "/wal", .segment_bytes = 1024, .min_segments = SIZE_MAX};
  const auto wal = tests::new_wal(disk, unlimited);
  for (uint64_t i = 1; i <= 40; ++i) append_entry(*wal, i);
  const auto release = [&](bool all) {
    wal->release(Index(40), all);
    for (bool more = true; more;) ASSERT_TRUE(wal->remove_released(more).ok());
  };
  release(false);
  ASSERT_TRUE(disk.remove("/wal/0000000000000000-0000000000000000.wal").ok());
  release(true);
  EXPECT_GT(wal->oldest(), Index(35));
}

}  // namespace
}  // namespace keelson::wal
