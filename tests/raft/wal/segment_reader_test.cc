// What a start reads of a segment, and that a long run of zeros hides no damage from it.
#include "raft/wal/segment_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "tests/raft/wal/small_log.h"
#include "tests/support/memory_file.h"
#include "tests/support/sim_disk.h"

namespace keelson::wal {
namespace {

constexpr uint64_t kSegmentBytes = uint64_t{8} << 20;
constexpr char kSegment[] = "/wal/0000000000000000-0000000000000000.wal";

struct ObservedFile final : tests::MemoryFile {
  absl::Status read_at(uint64_t offset, size_t size, std::string& out) override {
    read_bytes += size;
    largest_read = std::max(largest_read, size);
    return MemoryFile::read_at(offset, size, out);
  }
  std::optional<uint64_t> data_end() override { return reported_end; }

  std::optional<uint64_t> reported_end;
  size_t read_bytes = 0, largest_read = 0;
};

class SegmentReaderTest : public testing::Test {
 protected:
  SegmentReaderTest() {
    uint32_t crc = 0;
    for (int i = 0; i < 100; ++i)
      append_frame(records_, RecordType::kEntry, std::string(10'000, 'x'), {}, crc);
  }

  // Reads all records as a start does, and returns where they end.
  uint64_t scan(std::optional<uint64_t> reported_end) {
    auto file = std::make_unique<ObservedFile>();
    file_ = file.get();
    file->bytes = records_;
    file->bytes.resize(kSegmentBytes);
    file->reported_end = reported_end;
    reader_ = SegmentReader::open(std::move(file)).value();
    uint64_t offset = 0;
    Record record;
    size_t size = 0;
    while (read_frame(reader_->frame_at(offset).value(), record, size) == FrameResult::kRecord)
      offset += size;
    EXPECT_EQ(reader_->nonzero_end(offset).value(), offset);
    return offset;
  }

  std::string records_;
  ObservedFile* file_ = nullptr;
  std::unique_ptr<SegmentReader> reader_;
};

TEST_F(SegmentReaderTest, DoesNotReadReservedSpace) {
  EXPECT_EQ(scan(records_.size() + 4096), records_.size());
  EXPECT_LT(file_->read_bytes, records_.size() * 11 / 10);
}

TEST_F(SegmentReaderTest, DoesNotHoldZerosThatItHasToRead) {
  EXPECT_EQ(scan(std::nullopt), records_.size());
  EXPECT_GE(file_->read_bytes, kSegmentBytes);
  EXPECT_LE(file_->largest_read, size_t{256} << 10);
}

TEST_F(SegmentReaderTest, FindsRecordsInWhatIsReportedAsAHole) {
  EXPECT_EQ(scan(0), records_.size());
}

TEST_F(SegmentReaderTest, FindsRecordsBehindDamageInWhatIsReportedAsAHole) {
  const std::string before = records_;
  records_ += std::string(4096, '\0') + before;
  auto file = std::make_unique<ObservedFile>();
  file->bytes = records_;
  file->reported_end = 0;
  reader_ = SegmentReader::open(std::move(file)).value();
  ASSERT_OK(reader_->frame_at(0).status());
  EXPECT_GT(reader_->nonzero_end(before.size()).value(), 2 * before.size());
}

TEST_F(SegmentReaderTest, TheRestAndTheCopyHaveEveryByte) {
  records_ += std::string(8, '\0');
  scan(std::nullopt);
  file_->bytes[kSegmentBytes / 2] = 'r';
  EXPECT_EQ(reader_->nonzero_end(0).value(), kSegmentBytes / 2 + 1);
  EXPECT_TRUE(reader_->rest(80, kSegmentBytes / 2 + 1).value() ==
              std::string_view(file_->bytes).substr(80));
  tests::MemoryFile copy;
  ASSERT_OK(reader_->copy_to(copy));
  EXPECT_TRUE(copy.bytes == file_->bytes.substr(0, kSegmentBytes / 2 + 1));
}

TEST(SegmentEnd, SyncedRecordsBehindMegabytesOfZerosAreDamage) {
  tests::SimDisk disk(1);
  ASSERT_OK(Wal::create(disk, options(kSegmentBytes), "meta"));
  std::unique_ptr<Wal> wal = reopen(disk, options(kSegmentBytes));
  Recovered before;
  ASSERT_OK(read(disk, before));
  for (uint64_t i = 1; i <= 5; ++i) append(*wal, i, std::string(1 << 20, 'x'));
  append(*wal, 6, "x");
  // Without a state behind it, so the zeros of this entry are the last of the log.
  const std::string zeros(1 << 20, '\0');
  const core::Entry last{Term(1), Index(7), core::EntryType::kNormal, zeros};
  ASSERT_OK(wal->append({&last, 1}, {Term(1), MemberId(7), Index(6)}));
  wal.reset();
  std::string bytes = disk.contents(kSegment);
  bytes.replace(before.end, 5 << 20, 5 << 20, '\0');
  disk.set_contents(kSegment, bytes);
  Recovered after;
  EXPECT_THAT(std::string(read(disk, after).message()), testing::HasSubstr("not a torn write"));
}

TEST(SegmentEnd, RemainsFarBehindTheLastRecordAreZeroed) {
  tests::SimDisk disk(1);
  ASSERT_OK(Wal::create(disk, options(kSegmentBytes), "meta"));
  const std::string clean = disk.contents(kSegment);
  std::string bytes = clean;
  bytes[kSegmentBytes - 1] = 'r';
  disk.set_contents(kSegment, bytes);
  reopen(disk, options(kSegmentBytes));
  disk.crash();
  EXPECT_TRUE(disk.contents(kSegment) == clean);
}

}  // namespace
}  // namespace keelson::wal
