// The database file kept its size after a compaction until the log had grown by as much again, and
// `etcdctl defrag` did nothing about it.
#include <gtest/gtest.h>

#include <future>

#include "tests/backends/native/native_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using model::Error;

constexpr char kDatabase[] = "/data/member/snap/db";

std::future<Error> reclaim(backends::Log& log) {
  auto answer = std::make_shared<std::promise<Error>>();
  log.storage().reclaim([answer](Error error) { answer->set_value(error); });
  return answer->get_future();
}

void write(Life& life, uint64_t first, int entries) {
  for (int i = 0; i < entries; ++i) {
    life.propose({{first + static_cast<uint64_t>(i), std::string(1000, 'x')}});
  }
  life.listener.settle();
}

TEST(Reclaim, WritesTheDatabaseAtOnce) {
  SimDisk disk(1);
  Life life(disk);
  ASSERT_OK(life.start());
  write(life, 1, 3);
  EXPECT_FALSE(disk.exists(kDatabase));
  EXPECT_EQ(reclaim(life.log()).get(), Error::kNone);
  const size_t before = disk.contents(kDatabase).size();
  write(life, 4, 8);
  EXPECT_EQ(reclaim(life.log()).get(), Error::kNone);
  EXPECT_GT(disk.contents(kDatabase).size(), before);
  life.log().stop();
  EXPECT_EQ(reclaim(life.log()).get(), Error::kStopped);
}

TEST(Reclaim, SaysWhenTheDiskIsFullAndLeavesTheOldFile) {
  SimDisk disk(1);
  Life life(disk);
  ASSERT_OK(life.start());
  write(life, 1, 3);
  EXPECT_EQ(reclaim(life.log()).get(), Error::kNone);
  const std::string before = disk.contents(kDatabase);
  const uint64_t room = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - room);
  EXPECT_EQ(reclaim(life.log()).get(), Error::kNotReclaimed);
  EXPECT_EQ(disk.contents(kDatabase), before);
  EXPECT_FALSE(disk.exists(std::string(kDatabase) + ".tmp"));
  disk.set_capacity(UINT64_MAX);
  EXPECT_EQ(reclaim(life.log()).get(), Error::kNone);
}

}  // namespace
}  // namespace keelson::tests
