// A member's own log must not look like a partial copy, or the member could not repair itself.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/wal/wal.h"
#include "tests/raft/wal/small_log.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

// Creates a log with one entry, and returns its data. A sync would begin the next segment.
std::string write_beyond_first_segment(base::FileSystem& disk) {
  EXPECT_OK(Wal::create(disk, options(), "meta"));
  std::string data(2 * options().segment_bytes, 'x');
  const core::Entry entry{Term(1), Index(1), core::EntryType::kNormal, data};
  EXPECT_OK(reopen(disk)->append({&entry, 1}, {Term(1), MemberId(7), Index(1)}));
  return data;
}

TEST(Wal, AStartEndsTheLookOfAPartialCopyThatACrashInACutLeaves) {
  tests::SimDisk disk(1);
  const std::string data = write_beyond_first_segment(disk);
  Recovered written;
  ASSERT_OK(read(disk, written));
  const std::string segment = options().dir + "/" + written.segments.back().text();
  disk.set_contents(segment, disk.contents(segment).substr(0, written.end));
  Recovered before;
  ASSERT_OK(read(disk, before));
  ASSERT_TRUE(before.cut_off);

  reopen(disk);
  disk.crash();
  Recovered after;
  ASSERT_OK(read(disk, after));
  EXPECT_FALSE(after.cut_off);
  append(*reopen(disk), 2, "next");
  EXPECT_THAT(all_data(disk), testing::ElementsAre(data, "next"));
}

// A member on a full disk cannot begin the next segment, and stays in this state.
TEST(Wal, AWriteBeyondTheEndOfASegmentDoesNotLookLikeAPartialCopy) {
  tests::SimDisk disk(1);
  const std::string data = write_beyond_first_segment(disk);
  Recovered after_append;
  ASSERT_OK(read(disk, after_append));
  EXPECT_FALSE(after_append.cut_off);

  ASSERT_OK(reopen(disk)->repeat_state());
  Recovered after_start;
  ASSERT_OK(read(disk, after_start));
  EXPECT_FALSE(after_start.cut_off);
  EXPECT_THAT(all_data(disk), testing::ElementsAre(data));
}

}  // namespace
}  // namespace keelson::wal
