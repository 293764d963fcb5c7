// Reading entries back from a WAL that is being written.
#include "raft/wal/entry_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/wal/wal.h"
#include "tests/support/new_wal.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

class EntryReaderTest : public testing::Test {
 protected:
  void open(uint64_t segment_bytes) {
    wal_ =
        tests::new_wal(disk_, {.dir = "/wal", .segment_bytes = segment_bytes, .min_segments = 1});
  }
  // Replaces the entries from `from` on.
  void write(uint64_t term, uint64_t from, uint64_t last, size_t padding = 100) {
    log_.truncate_after(Index(from - 1));
    for (uint64_t i = from; i <= last; ++i) {
      const auto data = std::make_shared<std::string>(
          std::to_string(term) + "/" + std::to_string(i) + std::string(padding, 'x'));
      const core::Entry entry{Term(term), Index(i),   core::EntryType::kNormal,
                              *data,      i % 3 == 0, data};
      ASSERT_TRUE(wal_->append({&entry, 1}, {Term(term), MemberId(7), Index()}).ok());
      ASSERT_TRUE(wal_->sync().ok());
      log_.append(entry);
    }
  }
  EntryReader reader() { return {disk_, "/wal", EntryTerms(log_, Index())}; }
  // Compares each entry with the one that was written last.
  absl::Status read(EntryReader& reader, uint64_t from, uint64_t last) {
    Index next(from);
    absl::Status status = reader.read(next, Index(last), [&](const core::Entry& entry) {
      EXPECT_TRUE(entry == log_.at(next)) << next.value();
      next = next.next();
      return true;
    });
    EXPECT_EQ(status.ok(), next == Index(last + 1));
    return status;
  }

  tests::SimDisk disk_{1};
  std::unique_ptr<Wal> wal_;
  core::Log log_;
};

TEST_F(EntryReaderTest, SkipsReplacedEntriesFromAnyStart) {
  open(1024);
  write(1, 1, 40);
  write(2, 15, 20);
  write(3, 18, 60);
  EntryReader reused = reader();
  for (uint64_t from = 1; from <= 60; ++from) {
    EntryReader fresh = reader();
    EXPECT_OK(read(fresh, from, 60));
    EXPECT_OK(read(reused, from * 7 % 60 + 1, from * 7 % 60 + 1));
  }
}

TEST_F(EntryReaderTest, FollowsTheWriterAcrossSegmentsAndRemovals) {
  open(1024);
  write(1, 1, 1);
  EntryReader tail = reader();
  for (uint64_t i = 2; i < 60; ++i) {
    write(1, i, i);
    wal_->release(Index(i));
    for (bool more = true; more;) ASSERT_TRUE(wal_->remove_released(more).ok());
    ASSERT_OK(read(tail, i, i));
  }
  EXPECT_TRUE(absl::IsNotFound(read(tail, 5, 6)));
}

TEST_F(EntryReaderTest, ReadsRecordsLargerThanItsWindow) {
  open(4 << 20);
  write(1, 1, 300, 2000);
  write(1, 301, 303, 1'500'000);
  write(1, 304, 305);
  EntryReader all = reader();
  EXPECT_OK(read(all, 1, 305));
}

TEST_F(EntryReaderTest, StopsWhenAskedAndContinues) {
  open(1024);
  write(1, 1, 20);
  EntryReader paused = reader();
  int visits = 0;
  EXPECT_OK(paused.read(Index(1), Index(20), [&](const core::Entry&) { return ++visits < 5; }));
  EXPECT_EQ(visits, 5);
  EXPECT_OK(read(paused, 6, 20));
}

TEST_F(EntryReaderTest, NeverReturnsACorruptEntry) {
  open(1024);
  write(1, 1, 20);
  const std::string path = "/wal/" + SegmentName{}.text(), intact = disk_.contents(path);
  for (size_t at = 0; at < intact.size(); ++at) {
    std::string corrupt = intact;
    corrupt[at] ^= 0x10;
    disk_.set_contents(path, corrupt);
    EntryReader all = reader();
    const absl::Status status = read(all, 1, 20);
    EXPECT_TRUE(absl::IsDataLoss(status) || (status.ok() && intact[at] != 'x')) << at;
  }
}

}  // namespace
}  // namespace keelson::wal
