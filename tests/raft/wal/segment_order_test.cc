// Recovery of a log whose segment names do not rise.
#include <gtest/gtest.h>

#include <vector>

#include "raft/wal/wal.h"
#include "tests/support/new_wal.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

TEST(SegmentOrder, TheFirstIndexMayFallAfterEntriesWereReplaced) {
  tests::SimDisk disk(1);
  auto wal = tests::new_wal(disk, {.dir = "/wal", .segment_bytes = 8192});
  const auto write_segment = [&](Term term, uint64_t first, uint64_t last) {
    for (uint64_t index = first; index <= last; ++index) {
      const core::Entry entry{term, Index(index), core::EntryType::kNormal, "data"};
      ASSERT_TRUE(wal->append({&entry, 1}, {term, MemberId(7), Index(1)}).ok());
    }
    ASSERT_TRUE(wal->sync().ok());
    ASSERT_TRUE(wal->begin_segment().ok());
  };
  write_segment(Term(1), 1, 5);
  write_segment(Term(2), 2, 2);
  write_segment(Term(2), 3, 4);
  wal.reset();
  Recovered recovered;
  disk.crash();
  ASSERT_TRUE(disk.exists("/wal/" + SegmentName{1, Index(6)}.text()));
  ASSERT_TRUE(disk.exists("/wal/" + SegmentName{2, Index(3)}.text()));

  for (uint64_t from = 1; from <= 4; ++from) {
    ASSERT_OK(recover(disk, "/wal", Index(from), recovered));
    EXPECT_LE(recovered.entries.front().index, Index(from));
    EXPECT_EQ(recovered.last, Index(4));
    for (const EntryPlace& entry : recovered.entries)
      EXPECT_EQ(entry.term, Term(entry.index == Index(1) ? 1 : 2));
  }
}

}  // namespace
}  // namespace keelson::wal
