// A checkpoint as it is given away is the one that is written to a file, byte for byte.
#include <gtest/gtest.h>

#include "backends/contract/formats/auth_rows.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/startup/anonymous_writes.h"
#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/writer.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/memory_file.h"
#include "tests/support/status.h"

namespace keelson::native {
namespace {

class Taker final : public backends::CheckpointTaker {
 public:
  bool wanted() override { return looks_left-- > 0; }
  void begin(uint64_t size) override { announced = size; }
  bool take(std::string_view more) override {
    largest = std::max(largest, more.size());
    bytes += more;
    return bytes.size() < enough;
  }
  int looks_left = 1 << 30;
  size_t enough = SIZE_MAX, largest = 0;
  uint64_t announced = 0;
  std::string bytes;
};

tests::History rows(uint64_t count) {
  tests::History out;
  for (uint64_t i = 1; i <= count; ++i) out[i] = {2, std::string(i * 37 % 3000, 'x')};
  return out;
}

TEST(GivenCheckpoint, IsTheFile) {
  for (const uint64_t count : {1, 9, 10'000}) {
    const tests::HistorySource source(rows(count));
    tests::MemoryFile file;
    uint64_t size = 0;
    ASSERT_TRUE(write_checkpoint(source, file, size).ok());
    Taker taker;
    EXPECT_OK(give_checkpoint(source, taker));
    EXPECT_EQ(taker.announced, size);
    // The checksum comes too late for the first pages.
    ASSERT_TRUE(bbolt::write_sum(file, 0).ok());
    tests::MemoryFile given;
    given.bytes = std::move(taker.bytes);
    ASSERT_TRUE(bbolt::write_sum(given, 0).ok());
    EXPECT_TRUE(given.bytes == file.bytes) << count << " rows";
    EXPECT_LE(taker.largest, size_t{2} << 20) << "it is never whole in memory";
  }
}

TEST(GivenCheckpoint, EndsWhenNobodyWantsIt) {
  const tests::HistorySource source(rows(10'000));
  Taker early;
  early.looks_left = 1;
  EXPECT_OK(give_checkpoint(source, early));
  EXPECT_EQ(early.announced, 0u);
  Taker late;
  late.enough = 5'000'000;
  EXPECT_OK(give_checkpoint(source, late));
  EXPECT_GE(late.bytes.size(), 5'000'000u);
  EXPECT_LT(late.bytes.size(), late.announced);
}

// Rows that are others at the second look: the state must not do so, and if it does, the client
// must not take what it got for a backup.
class Restless final : public tests::HistorySource {
 public:
  explicit Restless(int change) : HistorySource(native::rows(100)), change_(change) {}
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    HistorySource::rows(bucket, visit);
    if (bucket != backends::Bucket::kKey || ++looks_ == 1) return;
    for (int i = 0; i < change_; ++i) {
      if (!visit(be64(1000 + static_cast<uint64_t>(i)), std::string(10'000, 'y'))) return;
    }
  }

 private:
  const int change_;
  mutable int looks_ = 0;
};

TEST(GivenCheckpoint, AStateThatChangesIsToldAndNeverLongerThanAnnounced) {
  for (const int change : {1, 1000}) {
    const Restless source(change);
    Taker taker;
    EXPECT_FALSE(give_checkpoint(source, taker).ok());
    EXPECT_LE(taker.bytes.size(), taker.announced);
  }
}

// The file did not report corruption through failure(), so the store installed a partial state.
TEST(CheckpointFile, ReportsCorruptionFoundDuringAWalk) {
  auto file = std::make_unique<tests::MemoryFile>();
  const tests::HistorySource source(tests::History{{1, {1, std::string(2000, 'v')}}});
  uint64_t size = 0;
  ASSERT_OK(write_checkpoint(source, *file, size));
  file->bytes[CheckpointFile::kHeadBytes] ^= 1;  // the page number of the leaf of bucket `key`
  const auto checkpoint = CheckpointFile::open(std::move(file));
  ASSERT_OK(checkpoint);
  backends::CheckpointReader& reader = **checkpoint;
  EXPECT_OK(read_roster(reader));
  reader.rows(backends::Bucket::kKey, [](auto, auto) { return true; });
  EXPECT_EQ(reader.failure().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(read_roster(reader).status(), reader.failure());
}

class SourceWithAuth final : public tests::HistorySource {
 public:
  SourceWithAuth() : HistorySource(native::rows(1)) {}
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    HistorySource::rows(bucket, visit);
    if (bucket == backends::Bucket::kAuth) visit(backends::kAuthEnabledKey, "\1");
  }
};

TEST(CheckpointOrigin, ALostMetaPageIsNotTakenForAChangeByEtcd) {
  for (const size_t end : {bbolt::kPageSize, 2 * bbolt::kPageSize}) {
    for (const size_t zeros : {bbolt::kSumSize, bbolt::kPageSize}) {
      tests::SimDisk disk(1);
      uint64_t size = 0;
      std::unique_ptr<base::File> file = disk.open("/db", base::OpenMode::kCreate, 0600).value();
      ASSERT_OK(write_checkpoint(SourceWithAuth(), *file, size));
      ASSERT_OK(file->write_at(end - zeros, std::string(zeros, '\0')));
      const auto checkpoint = CheckpointFile::open(std::move(file));
      ASSERT_OK(checkpoint.status());
      EXPECT_EQ(auth_enforcement_unknown(**checkpoint, disk, "/db"), zeros == bbolt::kSumSize)
          << zeros << " zeros before byte " << end;
    }
  }
}

}  // namespace
}  // namespace keelson::native
