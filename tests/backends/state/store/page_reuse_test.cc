// The size of the database file under steady updates, its copies, and a disk that fills up.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>

#include "api/base/status.h"
#include "api/model/key_value.h"
#include "backends/native/database/checkpoint_file.h"
#include "tests/backends/state/store/native_member.h"
#include "tests/support/memory_file.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::store {
namespace {

using model::Error;

// OK if `bytes` are an intact file in which etcd, which counts a key's rows, finds the right
// versions.
absl::Status check_copy(std::string bytes) {
  auto copy = std::make_unique<tests::MemoryFile>();
  copy->bytes = std::move(bytes);
  KEELSON_ASSIGN_OR_RETURN(const auto file, native::CheckpointFile::open(std::move(copy)));
  absl::Status status = file->check_pages();
  std::map<std::string, int64_t> versions;
  file->rows(backends::Bucket::kKey, [&](std::string_view, std::string_view row) {
    model::KeyValue kv;
    EXPECT_TRUE(model::decode(row, kv));
    const auto [known, first] = versions.try_emplace(std::string(kv.key));
    if (!first && kv.version != 0 && kv.version != known->second + 1)
      status.Update(absl::DataLossError("a gap in the versions of " + known->first));
    known->second = kv.version;
    return true;
  });
  status.Update(file->failure());
  return status;
}

class PageReuse : public testing::Test {
 protected:
  static constexpr uint64_t kSlack = 256 << 10;

  void start() {
    member.reset();
    member.emplace(disk, kSlack);
    ASSERT_OK(member->start());
  }
  // Several keys in one transaction, so that the leaves are full.
  Error update(int first, int count, int keys, size_t min_bytes, size_t max_bytes) {
    model::TxnRequest txn;
    std::map<std::string, std::string> written;
    for (int i = 0; i < count; ++i) {
      const std::string key =
          "k" + std::to_string(first < 0 ? random() % keys : (first + i) % keys);
      written[key] = std::to_string(random());
      written[key].resize(min_bytes + random() % (max_bytes - min_bytes + 1), 'v');
    }
    for (const auto& [key, value] : written)
      txn.success.emplace_back(model::PutRequest{.key = key, .value = value});
    const Error error = member->propose(command_of(std::move(txn)))->error;
    if (error != Error::kNone) return error;
    for (const auto& [key, value] : written) values[key] = value;
    peak = std::max(peak, member->store().status().db_size_in_use);
    return error;
  }
  void compact() { member->propose(compaction_at(member->store().published_revision())); }
  void erase_all() {
    ASSERT_EQ(
        member->propose(command_of(model::DeleteRangeRequest{.key = "k", .range_end = "l"}))->error,
        Error::kNone);
    values.clear();
    member->propose(command_of(model::DeleteRangeRequest{.key = "last", .range_end = ""}));
    compact();
  }
  void expect_values() {
    for (const auto& [key, value] : values)
      ASSERT_NE(member->range(key).body.find(value), std::string::npos) << key;
  }
  std::string file() const { return disk.contents(NativeMember::kDatabase); }
  int64_t file_size() { return member->store().status().db_size; }

  std::mt19937_64 random{tests::run_seed()};
  tests::SimDisk disk{1};
  std::optional<NativeMember> member;
  std::map<std::string, std::string> values;
  int64_t peak = 0;
};

struct Load {
  const char* name;
  int keys, per_write;
  size_t min_bytes, max_bytes;
  bool in_turn;
};
class SteadyLoad : public PageReuse, public testing::WithParamInterface<Load> {};

TEST_P(SteadyLoad, StaysWithinTheBoundWithoutACopy) {
  const auto& [name, keys, per_write, min_bytes, max_bytes, in_turn] = GetParam();
  start();
  const int writes_per_turn = keys / per_write;
  for (int write = 0; write < writes_per_turn * (tests::kSanitized ? 2 : 6); ++write) {
    const int first = in_turn || write < writes_per_turn ? write * per_write : -1;
    ASSERT_EQ(update(first, per_write, keys, min_bytes, max_bytes), Error::kNone);
    if (write % (writes_per_turn / 5) != 0) continue;
    compact();
    ASSERT_LE(file_size(), peak + peak / 2 + static_cast<int64_t>(kSlack) / 3 * 8) << write;
    ASSERT_OK(check_copy(file()));
    if (random() % 8 == 0 && write > 0) start();
  }
  expect_values();
  EXPECT_LE(member->metric("keelson_database_rewrites_total"), 1);
  EXPECT_EQ(member->fatal(), "");
}

INSTANTIATE_TEST_SUITE_P(Sizes, SteadyLoad,
                         testing::Values(Load{"Small", 8000, 100, 300, 700, false},
                                         Load{"Pods", 1000, 20, 2000, 9000, false},
                                         Load{"Mixed", 150, 3, 100, 100'000, false},
                                         Load{"LargeInTurn", 60, 2, 100'000, 100'000, true}),
                         [](const auto& each) { return each.param.name; });

TEST_F(PageReuse, ASlowCopyIsConsistent) {
  start();
  for (int i = 0; i < 60; ++i) {
    update(-1, 10, 100, 1000, 5000);
    if (i % 5 == 0) compact();
  }
  const std::unique_ptr<base::File> reader =
      disk.open(NativeMember::kDatabase, base::OpenMode::kRead, 0).value();
  std::string copy, piece;
  for (int i = 0; i < 60; ++i) {
    ASSERT_OK(reader->read_at(copy.size(), 8192, piece));
    copy += piece;
    update(-1, 10, 100, 1000, 5000);
    if (i % 5 == 0) compact();
    if (i == 10) start();
  }
  ASSERT_OK(reader->read_at(copy.size(), SIZE_MAX, piece));
  EXPECT_OK(check_copy(copy + piece));
  member->pass(std::chrono::seconds(3));
  EXPECT_LT(file_size(), 3 * peak + 2 * static_cast<int64_t>(kSlack))
      << "a handle that stays open makes the member write a new file";
  expect_values();
}

// The disk has room for the data and a half. A reader is known, or cannot be ruled out.
TEST_F(PageReuse, NoReaderStopsTheStore) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + 2'000'000);
  std::unique_ptr<base::File> reader =
      disk.open(NativeMember::kDatabase, base::OpenMode::kRead, 0).value();
  for (int i = 0; i < 400; ++i) {
    ASSERT_EQ(update(i * 2, 2, 400, 10'000, 10'000), Error::kNone) << i;
    if (i % 5 == 0) compact();
    if (i == 50) {
      EXPECT_EQ(member->metric("keelson_database_reclaimed_bytes_total"), 0) << "there is room";
    }
    if (i == 200) reader.reset(), disk.hides_handles = true;
  }
  EXPECT_EQ(member->metric("keelson_database_rewrites_total"), 1);
  start();
  expect_values();
}

// Under Kubernetes' fsGroup a reader is always assumed, so this failed whenever no copy fitted.
TEST_F(PageReuse, ADefragmentationInPlaceYieldsOnlyToAKnownReader) {
  start();
  for (int i = 0; i < 100; ++i) update(i * 10, 10, 1000, 10'000, 10'000);
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + 4'000'000);
  std::unique_ptr<base::File> reader =
      disk.open(NativeMember::kDatabase, base::OpenMode::kRead, 0).value();
  EXPECT_EQ(member->defragment(), Error::kNotReclaimed);
  reader.reset();
  disk.hides_handles = true;
  EXPECT_EQ(member->defragment(), Error::kNone);
  EXPECT_EQ(member->metric("keelson_database_rewrites_total"), 1);
  start();
  expect_values();
}

TEST_F(PageReuse, AReplacedFileStaysWholeUntilItsSpaceIsNeeded) {
  start();
  for (int i = 0; i < 100; ++i) update(i * 10, 10, 1000, 10'000, 10'000);
  const std::unique_ptr<base::File> reader =
      disk.open(NativeMember::kDatabase, base::OpenMode::kRead, 0).value();
  ASSERT_EQ(member->defragment(), Error::kNone);
  member->pass(std::chrono::minutes(1));
  std::string copy;
  ASSERT_OK(reader->read_at(0, SIZE_MAX, copy));
  EXPECT_OK(check_copy(copy));
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + 200'000);
  member->pass(std::chrono::seconds(1));
  ASSERT_OK(reader->read_at(0, SIZE_MAX, copy));
  EXPECT_EQ(check_copy(copy).code(), absl::StatusCode::kDataLoss);
}

TEST_F(PageReuse, CheckpointsGoOnDuringARewrite) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  Awaited<Error> rewritten;
  member->log().storage().reclaim(rewritten.done());
  int writes = 0;
  for (; !rewritten.ready(); ++writes) {
    const std::string key = "k" + std::to_string(writes);
    values[key] = "during the rewrite " + std::to_string(writes) + ".";
    member->store().propose(put_command(key, values[key]), [](const model::Reply&) {});
    member->clock().advance(std::chrono::milliseconds(40));  // between requested checkpoints
    for (int step = 0; step < 3; ++step) member->threads().step_each();
    if (writes == 10) {
      EXPECT_NE(file().find("during the rewrite 8."), std::string::npos);
    }
  }
  EXPECT_EQ(rewritten.get(), Error::kNone);
  EXPECT_GT(writes, 10);
  start();
  expect_values();
}

TEST_F(PageReuse, UnsavedRowsThatDoNotFitCanBeDeleted) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  const std::string saved = file();
  member.emplace(disk, kSlack, NativeMember::Setup{.keeps_whole_wal = true});
  ASSERT_OK(member->start());
  for (int i = 0; i < 100; ++i) member->propose(put_command("large", std::string(10'000, 'v')));
  ASSERT_EQ(update(0, 2, 400, 10'000, 10'000), Error::kNone);
  member.reset();
  disk.set_contents(NativeMember::kDatabase, saved);
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + 200'000);
  start();
  member->pass(std::chrono::seconds(10));
  ASSERT_EQ(update(2, 1, 400, 10, 10), Error::kNoSpace);
  member->propose(command_of(model::DeleteRangeRequest{.key = "large", .range_end = ""}));
  compact();
  for (int i = 0; i < 3; ++i) member->pass(std::chrono::seconds(5));
  ASSERT_EQ(update(2, 1, 400, 10, 10), Error::kNone);
  expect_values();
  EXPECT_OK(check_copy(file()));
  start();
  expect_values();
}

TEST_F(PageReuse, APhysicalCompactionDoesNotWaitForACheckpointWithoutRoom) {
  start();
  ASSERT_EQ(update(0, 1, 1, 10, 10), Error::kNone);
  disk.set_capacity(0);
  Awaited<model::Reply> compacted;
  member->store().propose(put_command("k0", std::string(9000, 'v')), [](const model::Reply&) {});
  member->settle();
  member->store().propose(
      command_of(model::CompactionRequest{member->store().published_revision(), true}),
      compacted.done());
  member->pass(std::chrono::seconds(3));
  ASSERT_TRUE(compacted.ready());
  EXPECT_EQ(compacted.get().error, Error::kNone);
}

TEST_F(PageReuse, TheFileShrinksOnceItHasBeenTooLargeForAWhile) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  erase_all();
  update(0, 10, 400, 10'000, 10'000);
  compact();
  member->pass(std::chrono::minutes(1));
  member->pass(std::chrono::minutes(11));
  member->settle();
  EXPECT_LT(file_size(), 500'000);
  EXPECT_EQ(file_size(), std::ssize(file()));
  EXPECT_EQ(member->metric("keelson_database_rewrites_total"), 1);
  start();
  expect_values();
}

TEST_F(PageReuse, DefragmentsInPlaceWhenACopyDoesNotFit) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  const std::string deleted = values["k7"].substr(0, 20);
  for (int i = 0; i < 4; ++i) update(i * 10, 10, 400, 10, 10);
  compact();
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + (1 << 20));
  ASSERT_NE(file().find(deleted), std::string::npos);
  EXPECT_EQ(member->defragment(), Error::kNone);
  EXPECT_EQ(member->metric("keelson_database_rewrites_total"), 1);
  EXPECT_EQ(file().find(deleted), std::string::npos);
  EXPECT_LT(file_size(), 3'900'000);
  expect_values();
}

TEST_F(PageReuse, GoesOnAfterAReadErrorOnADiskWithoutRoomForACopy) {
  start();
  for (int i = 0; i < 40; ++i) update(i * 10, 10, 400, 10'000, 10'000);
  for (int i = 0; i < 200; ++i) update(2 * i, 1, 400, 10, 10);
  const uint64_t free = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - free + (1 << 20));
  disk.fail_reads(3);
  compact();
  for (int i = 0; i < 10; ++i) member->pass(std::chrono::seconds(3));
  EXPECT_GT(member->metric("keelson_database_reclaimed_bytes_total"), 1'500'000);
  EXPECT_EQ(member->log().storage().damage(), backends::Damage::kNone);
  expect_values();
}

TEST_F(PageReuse, NoSpaceComesInTimeToDeleteAndCompact) {
  disk.set_capacity(2 << 20);
  start();
  for (int round = 0; round < 3; ++round) {
    Error error = Error::kNone;
    for (int key = 0; error == Error::kNone; ++key) error = update(key, 1, 100'000, 1000, 1000);
    ASSERT_EQ(error, Error::kNoSpace);
    EXPECT_GT(values.size(), 400u);
    EXPECT_EQ(member->metric("keelson_disk_full"), 0);
    if (round == 1) start();
    erase_all();
    for (int i = 0; i < 5; ++i) member->pass(std::chrono::seconds(5));
    EXPECT_TRUE(member->store().status().alarms.empty());
  }
}

}  // namespace
}  // namespace keelson::store
