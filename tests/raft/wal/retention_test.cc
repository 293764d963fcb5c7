// A WAL that retains all segments (--max-wals=0).
#include <gtest/gtest.h>

#include "raft/wal/wal.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

TEST(Wal, RetainedSegmentsMayBeArchived) {
  tests::SimDisk disk(1);
  const WalOptions unlimited{.dir = "/wal", .segment_bytes = 1024, .min_segments = SIZE_MAX};
  std::vector<HeldSegment> held;
  Recovered recovered;
  std::unique_ptr<Wal> wal;
  ASSERT_TRUE(Wal::create(disk, unlimited, "meta").ok());
  ASSERT_TRUE(Wal::lock(disk, unlimited, Wal::Use::kWrite, held).ok());
  ASSERT_OK(recover(disk, "/wal", Index(0), recovered));
  ASSERT_TRUE(Wal::open(disk, unlimited, recovered, std::move(held), wal).ok());
  const std::string data(600, 'x');
  for (uint64_t i = 1; i <= 40; ++i) {
    const core::Entry entry{Term(1), Index(i), core::EntryType::kNormal, data};
    ASSERT_TRUE(wal->append({&entry, 1}, {Term(1), MemberId(7), Index(i)}).ok());
    ASSERT_TRUE(wal->sync().ok());
  }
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
