// Crashes at random operations on a disk that drops and tears what was not synced: nothing that was
// acknowledged is lost, no index is given to two entries. The same loop must catch a log that
// acknowledges before its sync.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <climits>
#include <random>
#include <thread>

#include "backends/native/entries/wal_queue.h"
#include "backends/native/entries/wal_storage.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/new_wal.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

struct Loop {
  Loop(uint64_t seed, bool unsafe) : random(seed), disk(seed + 1), unsafe_ack(unsafe) {}

  // What is wrong after this round, or "".
  std::string round(int number) {
    native::NativeOptions options = Life::small();
    options.acknowledge_before_sync = unsafe_ack;
    Life life(disk, options);
    disk.die_after(1 + random() % 60);
    const absl::Status started = life.start();
    if (!started.ok() && !disk.dead()) return "start: " + started.ToString();
    if (started.ok()) work(life, number);
    life.log().stop();
    if (life.listener.gap()) return "a gap between entries";
    if (std::string bad = compare(life, started.ok()); !bad.empty()) return bad;
    if (random() % 4 == 0) {
      disk.kill();
    } else {
      disk.crash();
    }
    return "";
  }

  void work(Life& life, int number) {
    for (int batch = 0; batch < 8 && !disk.dead(); ++batch) {
      std::vector<backends::Proposal> proposals;
      for (uint64_t i = 0, n = 1 + random() % 5; i < n; ++i) {
        std::string data = std::to_string(number) + "." + std::to_string(next_id) + ".";
        // Sometimes a run of zeros: they must not look like the end of the log.
        data.append(random() % 1500, random() % 3 == 0 ? '\0' : 'x');
        proposals.push_back({next_id++, std::move(data)});
      }
      life.propose(std::move(proposals));
      if (random() % 2 == 0) life.listener.settle();
    }
    life.listener.settle();
  }

  // Everything handed out by an earlier life must be there, the same; what is new is remembered.
  // `whole`: the life came far enough to have handed out all of it.
  std::string compare(Life& life, bool whole) {
    History now = life.listener.history();
    for (const auto& [index, kept] : promised) {
      auto found = now.find(index);
      if (found == now.end()) {
        if (whole) return "entry " + std::to_string(index) + " is lost";
        continue;
      }
      if (!(found->second == kept)) return "index " + std::to_string(index) + " was used again";
    }
    // A start that fails has read what may not be durable yet, and nobody was told of it.
    if (!whole) return "";
    for (auto& [index, kept] : now) promised.emplace(index, kept);
    checkpoints += life.listener.checkpoints();
    installs += life.listener.installed() != 0;
    return "";
  }

  std::mt19937_64 random;
  SimDisk disk;
  const bool unsafe_ack;
  uint64_t next_id = 1;
  History promised;
  int checkpoints = 0, installs = 0;
};

TEST(Crash, NothingAcknowledgedIsLost) {
  const uint64_t first = run_seed();
  int checkpoints = 0, installs = 0;
  for (uint64_t world = 0; world < 20; ++world) {
    const uint64_t seed = world < 5 ? world : first + world;
    SCOPED_TRACE("seed " + std::to_string(seed));
    Loop loop(seed, false);
    for (int round = 0; round < 60; ++round) {
      ASSERT_EQ(loop.round(round), "") << "round " << round;
    }
    checkpoints += loop.checkpoints;
    installs += loop.installs;
  }
  EXPECT_GT(checkpoints, 50);
  EXPECT_GT(installs, 50);
}

// The first start was killed between giving the log's folder its name and syncing that name; the
// next one found the folder, and a power loss took it away with what had been acknowledged in it.
TEST(Crash, AStartThatWasKilledLeavesNoNameUnsynced) {
  bool whole = false;
  for (uint64_t operation = 1; !whole; ++operation) {
    for (uint64_t seed = 0; seed < 20; ++seed) {
      SCOPED_TRACE("operation " + std::to_string(operation) + ", seed " + std::to_string(seed));
      SimDisk disk(seed);
      {
        Life first(disk);
        disk.die_after(operation);
        whole = first.start().ok() && !disk.dead();
        first.log().stop();
      }
      disk.kill();
      History promised;
      {
        Life second(disk);
        ASSERT_OK(second.start());
        second.propose({{1, "a"}, {2, "b"}});
        second.listener.settle();
        second.log().stop();
        promised = second.listener.history();
      }
      ASSERT_GE(promised.size(), 2u);
      disk.crash();
      Life third(disk);
      ASSERT_OK(third.start());
      third.listener.settle();
      const History now = third.listener.history();
      for (const auto& [index, kept] : promised) {
        auto found = now.find(index);
        ASSERT_TRUE(found != now.end() && found->second == kept) << "entry " << index;
      }
    }
  }
}

TEST(Crash, AcknowledgingBeforeTheSyncIsCaught) {
  bool caught = false;
  for (uint64_t seed = 0; seed < 50 && !caught; ++seed) {
    Loop loop(seed, true);
    for (int round = 0; round < 40 && !caught; ++round) {
      std::string wrong = loop.round(round);
      caught = wrong.ends_with("is lost") || wrong.ends_with("was used again");
    }
  }
  EXPECT_TRUE(caught);
}

TEST(Crash, AFailedSyncEndsTheLog) {
  SimDisk disk(1);
  Life life(disk);
  ASSERT_OK(life.start());
  disk.fail_sync_after(1);
  life.propose({{1, "a"}});
  life.listener.settle();
  EXPECT_TRUE(life.fatal());
  EXPECT_EQ(life.listener.failed().at(1), backends::AppendFailure::kUnknown);
  // A later sync would succeed, and must not be believed.
  life.propose({{2, "b"}});
  life.listener.settle();
  EXPECT_EQ(life.listener.failed().count(2), 1u);
}

// It was taken for a full one, on which the member waits for room without an end.
TEST(Crash, ADiskThatReservesNothingMoreButFailsEndsTheLog) {
  SimDisk disk(1);
  Life life(disk);
  ASSERT_OK(life.start());
  disk.die_after(1);
  life.propose({{1, std::string(20'000, 'a')}});  // more than the segment has room for
  life.listener.settle();
  EXPECT_TRUE(life.fatal());
  EXPECT_THAT(life.why(), testing::HasSubstr("Input/output error"));
}

// From now on so many bytes are free.
void leave(SimDisk& disk, uint64_t bytes) {
  disk.set_capacity(UINT64_MAX);
  const uint64_t room = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - room + bytes);
}

// Where files are copied on write (btrfs, ZFS, after a reflink copy) a segment that is full of
// zeros is no room: the write itself meets the full disk, after the log had told it would not.
TEST(Crash, AFullDiskThatReservesNothingEndsTheProcessAndLosesNothing) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SimDisk disk(seed);
    disk.copy_on_write();
    native::NativeOptions options = Life::small();
    options.segment_bytes = 1 << 20;
    History promised;
    {
      Life life(disk, options);
      ASSERT_OK(life.start());
      life.propose({{1, std::string(5000, 'a')}, {2, "b"}});
      life.listener.settle();
      // A checkpoint that met the full disk first would make room, by shortening the segment.
      life.listener.withhold_checkpoints(INT_MAX);
      leave(disk, seed * 512);  // sometimes some of it fits
      life.propose({{3, std::string(30'000, 'c')}});
      life.listener.settle();
      ASSERT_TRUE(life.fatal());
      EXPECT_THAT(life.why(), testing::HasSubstr("No space left on device"));
      EXPECT_EQ(life.listener.failed().at(3), backends::AppendFailure::kUnknown);
      promised = life.listener.history();
      EXPECT_EQ(promised.size(), 4u);
    }
    const auto end = [&] { seed % 2 == 0 ? disk.crash() : disk.kill(); };
    const auto compare = [&](const Life& life) {
      const History now = life.listener.history();
      for (const auto& [index, kept] : promised) EXPECT_EQ(now.at(index), kept) << index;
    };
    end();
    for (const uint64_t left : {uint64_t{0}, seed * 512}) {
      leave(disk, left);
      Life full(disk, options);
      const absl::Status started = full.start();
      // A start may find or free room for the few bytes that it writes, and none for what follows.
      if (started.ok()) {
        compare(full);
      } else {
        EXPECT_THAT(error_message(started) + full.why(),
                    testing::HasSubstr("No space left on device"));
      }
      full.log().stop();
      end();
    }
    disk.set_capacity(UINT64_MAX);
    Life life(disk, options);
    ASSERT_OK(life.start());
    compare(life);
    life.propose({{4, "room again"}});
    life.listener.settle();
    EXPECT_EQ(life.listener.history().rbegin()->second.data, "room again");
  }
}

// A checkpoint that the disk was too full for left its file there, and so kept the disk full: the
// log stood still as soon as its segment ended.
TEST(Crash, AFailedCheckpointGivesBackItsSpace) {
  SimDisk disk(1);
  native::NativeOptions options = Life::small();
  options.segment_bytes = 1 << 20;
  Life life(disk, options);
  ASSERT_OK(life.start());
  const uint64_t room = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - room + 20'000);
  uint64_t id = 0;
  auto write = [&](int entries) {
    for (int i = 0; i < entries; ++i) life.propose({{++id, std::string(900, 'x')}});
    life.listener.settle();
    std::this_thread::sleep_for(std::chrono::milliseconds(5));  // checkpoints have their own thread
  };
  while (life.listener.checkpoints() == 0) write(1);
  const std::string db = "/data/member/snap/db";
  while (disk.exists(db + ".tmp")) std::this_thread::yield();
  EXPECT_FALSE(disk.exists(db));
  EXPECT_TRUE(life.listener.failed().empty());
  disk.set_capacity(UINT64_MAX);
  for (int i = 0; i < 1000 && !disk.exists(db); ++i) write(1);
  EXPECT_TRUE(disk.exists(db)) << "it is tried again";
}

class WalStorageTest : public testing::Test {
 protected:
  WalStorageTest() {
    options_.fatal = [](const std::string& why) { ADD_FAILURE() << why; };
  }

  SimDisk disk_{1};
  ManualClock clock_;
  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  QuietLogger logger_;
  base::Registry registry_;
  const native::NativeParts parts_{disk_, digests_, clock_, threads_, logger_, registry_};
  native::NativeOptions options_ = Life::small();
  const native::Directory directory_{options_, parts_};
  native::LogEncryption encryption_{nullptr, disk_, directory_};
  native::LogMetrics metrics_{registry_};
  native::WalStorage storage_{new_wal(disk_, {.dir = "/wal", .segment_bytes = 8192}),
                              {},
                              Index(),
                              {options_, parts_, metrics_, encryption_}};
};

// Raft has accepted those entries, so a failure to write them would be fatal.
TEST_F(WalStorageTest, OnAFullDiskACheckpointRecordLeavesRoomForQueuedEntries) {
  constexpr uint64_t kQueued = 6000;
  ASSERT_OK(storage_.make_room(kQueued));
  storage_.files().keep_room(kQueued);
  disk_.set_capacity(0);
  int recorded = 0;
  while (recorded < 1000 && storage_.record_checkpoint({}).ok()) ++recorded;
  EXPECT_GT(recorded, 0);
  EXPECT_LT(recorded, 1000);
  EXPECT_GE(storage_.files().room(), kQueued);
  disk_.set_capacity(UINT64_MAX);
  EXPECT_OK(storage_.record_checkpoint({}));
}

TEST_F(WalStorageTest, AFullDiskIsNoFatalFailure) {
  disk_.set_capacity(0);
  EXPECT_TRUE(native::WalStorage::is_full(storage_.make_room(1 << 20)));
  EXPECT_FALSE(storage_.failed());
  disk_.set_capacity(UINT64_MAX);
  EXPECT_OK(storage_.make_room(1 << 20));
}

// A start ignores a snapshot beyond the commit index, and the entries before it are gone.
TEST_F(WalStorageTest, AStopAfterAFailedInstallKeepsTheSnapshotCommitted) {
  native::DiskLedger ledger(disk_, directory_, options_);
  node::Inbox inbox([] {});
  native::WalQueue queue({options_, parts_, storage_, ledger, nullptr, inbox, [] {}});
  node::Save deferred;
  deferred.state = {Term(1), MemberId(), Index()};
  queue.save(std::move(deferred));
  const core::HardState installed{Term(2), MemberId(), Index(9)};
  ASSERT_OK(queue.restart_after({Index(9), Term(2), false, {}}, installed));
  queue.flush_hard_state();
  ASSERT_OK(storage_.sync());
  wal::Recovered log;
  ASSERT_OK(wal::recover(disk_, "/wal", Index(), log));
  EXPECT_EQ(log.state, installed);
}

}  // namespace
}  // namespace keelson::tests
