// What stands in the data directory, and which directories are refused with which sentence.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <thread>

#include "backends/native/database/checkpoint_file.h"
#include "raft/core/codec.h"
#include "raft/wal/recovery.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/memory_file.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;

constexpr char kWal[] = "/data/member/wal";
constexpr char kFirst[] = "/data/member/wal/0000000000000000-0000000000000000.wal";

void fill(Life& life, int entries) {
  for (int i = 1; i <= entries; ++i) {
    life.propose({{static_cast<uint64_t>(i), std::string(900, 'v')}});
    life.listener.settle();
  }
}

// A directory with checkpoints and several segments.
void grow(SimDisk& disk) {
  Life life(disk);
  ASSERT_OK(life.start());
  for (int i = 0; i < 500 && disk.exists(kFirst); ++i) {
    fill(life, 10);
    std::this_thread::sleep_for(std::chrono::milliseconds(5));  // checkpoints have their own thread
  }
  ASSERT_FALSE(disk.exists(kFirst)) << "checkpoints release segments";
  ASSERT_TRUE(disk.exists("/data/member/snap/db"));
  life.log().stop();
}

// The names of the log's segments.
std::vector<std::string> segments(SimDisk& disk) {
  std::vector<std::string> names = disk.list(kWal).value();
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
  return names;
}

absl::Status restart(SimDisk& disk) {
  disk.kill();
  return Life(disk).start();
}

bool checksum_holds(std::string database) {
  auto copy = std::make_unique<MemoryFile>();
  copy->bytes = std::move(database);
  const auto file = native::CheckpointFile::open(std::move(copy));
  return file.ok() && (*file)->check_pages().ok();
}

// So that a start has no other copy to fall back on.
std::string without_older_checkpoint(std::string database) {
  const auto txid = [&](size_t page) {
    return base::load_le64(database.data() + page * 4096 + 64);
  };
  return database.replace(txid(0) < txid(1) ? 0 : 4096, 4096, 4096, '\0');
}

TEST(Directory, FirstDayIsEtcds) {
  SimDisk disk(1);
  uint64_t member = 0;
  {
    Life life(disk);
    ASSERT_OK(life.start());
    member = life.log().identity().member.value();
    // SHA-1 of "http://localhost:2380etcd-cluster": the ids of a default etcd.
    EXPECT_EQ(base::hex_id(member), "8e9e05c52164694d");
    EXPECT_EQ(base::hex_id(life.log().identity().cluster.value()), "cdf818194e3a8c32");
    EXPECT_TRUE(life.listener.leadership().is_leader);
    EXPECT_EQ(life.listener.leadership().term, Term(2));
    History history = life.listener.history();
    EXPECT_EQ(history.at(1), (Kept{1, "member m1"}));
    EXPECT_EQ(history.at(2), (Kept{2, ""}));
  }
  wal::Recovered read;
  ASSERT_OK(wal::recover(disk, kWal, Index(0), read));
  ASSERT_EQ(read.entries.size(), 2u);
  EXPECT_EQ(read.entries[0].type, core::EntryType::kConfChange);
  EXPECT_EQ(read.state, (core::HardState{Term(2), MemberId(member), Index(2)}));
  ASSERT_OK(wal::read_entries(disk, kWal, read, {0, 1},
                              [&](const wal::EntryPlace&, std::string_view data) {
                                core::ConfChange change;
                                EXPECT_TRUE(core::decode(data, change));
                                EXPECT_FALSE(change.id.has_value());
                                EXPECT_EQ(change.context,
                                          "{\"id\":10276657743932975437,\"peerURLs\":[\"http://"
                                          "localhost:2380\"],\"name\":\"m1\"}");
                                return absl::OkStatus();
                              }));
}

TEST(Directory, EveryStartIsANewTerm) {
  SimDisk disk(1);
  for (uint64_t start = 0; start < 4; ++start) {
    Life life(disk);
    ASSERT_OK(life.start());
    EXPECT_EQ(life.listener.leadership().term, Term(2 + start));
    EXPECT_EQ(life.listener.history().size(), 2 + start);
  }
}

// A disk in a machine whose root cannot be written, and has no fsync for its folders.
class ReadOnlyRoot : public SimDisk {
 public:
  using SimDisk::SimDisk;
  absl::Status sync_dir(const std::string& path) override {
    return path == "/" ? base::io_error(EINVAL, "fsync /") : SimDisk::sync_dir(path);
  }
};

TEST(Directory, ARootWithoutFsyncIsNotOurs) {
  ReadOnlyRoot disk(1);
  EXPECT_FALSE(Life(disk).start().ok()) << "the data's own name is not durable";
  ASSERT_TRUE(disk.make_dir("/data", 0700).ok());
  disk.kill();
  EXPECT_OK(Life(disk).start());
}

TEST(Directory, CheckpointsReleaseSegments) {
  SimDisk disk(1);
  grow(disk);
  disk.kill();
  Life life(disk);
  ASSERT_OK(life.start());
  EXPECT_GT(life.listener.installed(), 0u);
  EXPECT_FALSE(life.listener.gap());
  // The first segments are gone, five or more stay.
  const std::vector<std::string> names = disk.list(kWal).value();
  EXPECT_FALSE(disk.exists(kFirst));
  EXPECT_GE(names.size(), 5u);
}

// They are as large as the store, and stayed where the log had come as far by itself.
TEST(Directory, StatesOfOthersThatWereNotNeededGo) {
  SimDisk disk(1);
  ASSERT_OK(Life(disk).start());
  const std::string old = "/data/member/snap/0000000000000001.snap.db";
  const std::string coming = "/data/member/snap/00000000ffffffff.snap.db";
  for (const std::string& path : {old, coming}) {
    const std::unique_ptr<base::File> file = disk.open(path, base::OpenMode::kCreate, 0600).value();
  }
  grow(disk);
  EXPECT_FALSE(disk.exists(old));
  EXPECT_TRUE(disk.exists(coming));
}

TEST(Directory, AMissingDatabaseIsRefused) {
  SimDisk disk(1);
  grow(disk);
  ASSERT_TRUE(disk.remove("/data/member/snap/db").ok());
  EXPECT_THAT(error_message(restart(disk)), HasSubstr("missing or older"));
}

// A copy would be taken for the newest segment, and what the real one holds behind it be lost.
TEST(Directory, ACopyOfASegmentUnderALaterNumberIsRefused) {
  for (const auto& [copy, wrong] :
       {std::pair("0000000000000005-0000000000000000.wal", "is missing between"),
        std::pair("0000000000000002-0000000000000000.wal", "at byte 0: checksum mismatch")}) {
    SimDisk disk(1);
    {
      Life life(disk);
      ASSERT_OK(life.start());
      fill(life, 12);
    }
    ASSERT_EQ(segments(disk).size(), 2u);
    std::unique_ptr<base::File> file =
        disk.open(std::string(kWal) + "/" + copy, base::OpenMode::kCreate, 0600).value();
    file.reset();
    disk.set_contents(std::string(kWal) + "/" + copy, disk.contents(kFirst));
    EXPECT_THAT(error_message(restart(disk)), HasSubstr(wrong));
  }
}

TEST(Directory, AMissingSegmentIsRefused) {
  SimDisk disk(1);
  {
    native::NativeOptions options = Life::small();
    options.checkpoint_bytes = 1 << 20;
    Life life(disk, options);
    ASSERT_OK(life.start());
    fill(life, 40);
  }
  const std::vector<std::string> names = segments(disk);
  ASSERT_GE(names.size(), 4u);
  ASSERT_TRUE(disk.remove(std::string(kWal) + "/" + names[2]).ok());
  EXPECT_THAT(error_message(restart(disk)), HasSubstr("is missing between"));
  ASSERT_TRUE(disk.remove(kFirst).ok());
  ASSERT_TRUE(disk.remove(std::string(kWal) + "/" + names[1]).ok());
  EXPECT_THAT(error_message(restart(disk)), HasSubstr("entries from index 1 on are missing"));
}

TEST(Directory, ADamagedDatabaseIsRefused) {
  SimDisk disk(1);
  grow(disk);
  const std::string good = without_older_checkpoint(disk.contents("/data/member/snap/db"));
  int refused = 0;
  for (size_t page = 0; page < good.size() / 4096; ++page) {
    // The inside of a row has no checksum in this format: only pages with a header are looked at.
    if (base::load_le64(good.data() + page * 4096) != page) continue;
    std::string bad = good;
    // Both metas must be bad to be refused, so two pages are damaged each time.
    for (size_t p = page; p < page + 2 && p < good.size() / 4096; ++p) {
      for (int i = 0; i < 40; ++i) bad[p * 4096 + static_cast<size_t>(i)] ^= 0x55;
    }
    if (checksum_holds(bad)) continue;  // both pages are free
    disk.set_contents("/data/member/snap/db", bad);
    EXPECT_EQ(restart(disk).code(), absl::StatusCode::kDataLoss) << "page " << page;
    ++refused;
  }
  EXPECT_GT(refused, 3);
  disk.set_contents("/data/member/snap/db", good);
  EXPECT_OK(restart(disk));
}

// One flipped bit in a bucket's name, and the server began without a single key.
TEST(Directory, ADatabaseWithoutABucketIsRefused) {
  SimDisk disk(1);
  grow(disk);
  const std::string path = "/data/member/snap/db";
  const std::string good = without_older_checkpoint(disk.contents(path));
  for (const std::string name : {"lease", "members_removed"}) {
    std::string bad = good;
    const size_t at = bad.rfind(name);  // in the newest root
    ASSERT_NE(at, std::string::npos);
    bad[at + name.size() - 1] ^= 16;
    disk.set_contents(path, bad);
    EXPECT_THAT(error_message(restart(disk)), HasSubstr("the database file has no bucket " + name));
  }
}

TEST(Directory, AFlippedBitIsFatalAndNamed) {
  SimDisk disk(1);
  {
    Life life(disk);
    ASSERT_OK(life.start());
    fill(life, 3);
  }
  std::string bytes = disk.contents(kFirst);
  const size_t at = bytes.find("vvvv");
  ASSERT_NE(at, std::string::npos);
  bytes[at] ^= 1;
  disk.set_contents(kFirst, bytes);
  EXPECT_THAT(error_message(restart(disk)), HasSubstr("checksum mismatch"));
}

}  // namespace
}  // namespace keelson::tests
