// Which copy a start uses after each kind of damage, also if the power fails during that start.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "backends/storage/bbolt/reader.h"
#include "tests/backends/state/store/trio.h"
#include "tests/support/memory_file.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::store {
namespace {

using std::chrono::seconds;
constexpr const char* kDatabase = NativeMember::kDatabase;
constexpr size_t kPage = bbolt::kPageSize;

// What the member's directory has been through.
struct Past {
  tests::SimDisk& disk;
  std::string first_file, recent_file;  // before the first write, and before the last few
  bool alone;
};

void zero(tests::SimDisk& disk, const std::string& path, size_t at, size_t bytes) {
  disk.set_contents(path, disk.contents(path).replace(at, bytes, bytes, '\0'));
}

void zero_newest(tests::SimDisk& disk, bool root) {
  tests::MemoryFile file;
  file.bytes = disk.contents(kDatabase);
  const auto reader = bbolt::Reader::open(file).value();
  zero(disk, kDatabase, (root ? reader->layout().root : reader->meta_page()) * kPage, kPage);
}

std::map<std::string, std::string> files_of(tests::SimDisk& disk) {
  std::map<std::string, std::string> out;
  for (const std::string folder : {"/data/member/wal/", "/data/member/snap/"}) {
    const std::vector<std::string> names = disk.list(folder).value();
    for (const std::string& name : names) out[folder + name] = disk.contents(folder + name);
  }
  return out;
}

void damage_wal(tests::SimDisk& disk, const std::string& text) {
  for (auto [path, bytes] : files_of(disk)) {
    if (!path.ends_with(".wal") || bytes.find(text) == std::string::npos) continue;
    bytes[bytes.find(text)] ^= 1;
    return disk.set_contents(path, bytes);
  }
  ADD_FAILURE() << "the WAL lacks " << text;
}

// With the same member ID, about the same index and the same term.
std::string file_of_another_history(bool alone) {
  Trio other(1, {.alone = alone});
  EXPECT_TRUE(other.put("of another history", std::string(20'000, 'w')));
  EXPECT_TRUE(other.put("begins one", "w"));
  other.run_for(seconds(35));
  return other.disks[0].contents(kDatabase);
}

void lose_wal_from(tests::SimDisk& disk, const std::string& text) {
  for (const auto& [path, bytes] : files_of(disk)) {
    const size_t at = path.ends_with(".wal") ? bytes.find(text) : std::string::npos;
    if (at != std::string::npos) return zero(disk, path, at, bytes.size() - at);
  }
  ADD_FAILURE() << "the WAL lacks " << text;
}

enum class Needs { kRecentWal, kWholeWalOrPeer, kOperator };

struct Harm {
  const char* name;
  Needs needs;
  void (*apply)(Past&);
  const char* advice = "restore the newest backup";
};

constexpr Harm kHarms[] = {
    {"a lost meta page", Needs::kRecentWal, [](Past& past) { zero_newest(past.disk, false); }},
    {"a torn checkpoint", Needs::kRecentWal, [](Past& past) { zero_newest(past.disk, true); }},
    {"a file that lacks some checkpoints", Needs::kRecentWal,
     [](Past& past) { past.disk.set_contents(kDatabase, past.recent_file); }},
    {"a bad WAL sector below the checkpoint", Needs::kRecentWal,
     [](Past& past) { damage_wal(past.disk, "recent 1"); }},
    {"a very old file", Needs::kWholeWalOrPeer,
     [](Past& past) { past.disk.set_contents(kDatabase, past.first_file); }},
    {"an older file of another history", Needs::kWholeWalOrPeer,
     [](Past& past) { past.disk.set_contents(kDatabase, file_of_another_history(past.alone)); }},
    {"a bad value", Needs::kWholeWalOrPeer, [](Past& past) { damage(past.disk, "first"); }},
    {"a bad row in a small bucket", Needs::kWholeWalOrPeer,
     [](Past& past) { damage(past.disk, "\"peerURLs"); }},
    {"no meta pages", Needs::kWholeWalOrPeer,
     [](Past& past) { zero(past.disk, kDatabase, 0, 2 * kPage); }},
    {"an empty file", Needs::kWholeWalOrPeer,
     [](Past& past) { past.disk.set_contents(kDatabase, ""); }},
    {"no file", Needs::kWholeWalOrPeer, [](Past& past) { ASSERT_OK(past.disk.remove(kDatabase)); }},
    {"a torn checkpoint and a WAL that has lost its end", Needs::kOperator,
     [](Past& past) {
       zero_newest(past.disk, true);
       lose_wal_from(past.disk, "recent 3");
     }},
    {"a bad WAL sector after the checkpoint", Needs::kOperator,
     [](Past& past) {
       past.disk.set_contents(kDatabase, past.recent_file);
       damage_wal(past.disk, "recent 1");
     },
     "--from snapshot:/data/member/snap/db"},
};

// Writes more, kills the first member, and returns what it had.
std::string inflict(Trio& trio, const Harm& harm, const std::string& first_file) {
  tests::SimDisk& disk = trio.disks[0];
  EXPECT_TRUE(trio.put("ends a segment", std::string(20'000, 'v')));
  EXPECT_TRUE(trio.put("begins one", "v"));
  trio.run_for(seconds(35));
  Past past{disk, first_file, disk.contents(kDatabase), trio.shape.alone};
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(trio.put("key " + std::to_string(i), "recent " + std::to_string(i)));
    trio.run_for(seconds(i == 3 ? 35 : 3));  // the WAL records the last checkpoint
  }
  std::string before = trio.members[0]->range("a", "z").body;
  disk.die_after(1);
  trio.members[0].reset();
  disk.kill();
  harm.apply(past);
  return before;
}

// The file of such a cluster right after its first start.
std::string first_file(bool alone) {
  tests::SimDisk disk(1);
  tests::LocalNetwork network;
  NativeMember member(disk, 256 << 10, {.network = alone ? nullptr : &network});
  EXPECT_OK(member.start());
  return disk.contents(kDatabase);
}

bool recovers(const Harm& harm, Trio::Shape shape) {
  return harm.needs == Needs::kRecentWal ||
         (harm.needs == Needs::kWholeWalOrPeer && (shape.keeps_whole_wal || !shape.alone));
}

class StartOrder : public testing::TestWithParam<Trio::Shape> {};

TEST_P(StartOrder, EndsWithEveryWriteOrChangesNothing) {
  for (const Harm& harm : kHarms) {
    SCOPED_TRACE(harm.name);
    Trio trio(1, GetParam());
    const std::string before = inflict(trio, harm, first_file(GetParam().alone));
    const auto damaged = files_of(trio.disks[0]);
    const absl::Status status = trio.start(0);
    if (!recovers(harm, GetParam())) {
      EXPECT_THAT(error_message(status), testing::HasSubstr(harm.advice));
      EXPECT_TRUE(files_of(trio.disks[0]) == damaged);
      continue;
    }
    ASSERT_OK(status);
    EXPECT_TRUE(trio.members[0]->range("a", "z").body == before);
    const bool from_peer = harm.needs == Needs::kWholeWalOrPeer && !GetParam().keeps_whole_wal;
    EXPECT_EQ(trio.network.snapshots(), from_peer ? 1 : 0);
    trio.expect_healthy();
    ASSERT_OK(trio.start(0));
    EXPECT_EQ(trio.members[0]->metric("keelson_database_repairs_total"), 0);
  }
}

TEST_P(StartOrder, SurvivesAPowerLossAtAnyDiskOperation) {
  const uint64_t seed = tests::run_seed(), stride = tests::kSanitized ? 13 : 1;
  const std::string first = first_file(GetParam().alone);
  for (const Harm& harm : kHarms) {
    bool died = recovers(harm, GetParam());
    for (uint64_t operation = 1 + seed % stride; died && !HasFailure(); operation += stride) {
      SCOPED_TRACE(testing::Message() << harm.name << ", operation " << operation);
      Trio trio(seed + operation, GetParam());
      const std::string before = inflict(trio, harm, first);
      trio.disks[0].die_after(operation);
      trio.start(0).IgnoreError();
      died = trio.disks[0].dead();
      trio.disks[0].die_after(1);
      trio.members[0].reset();
      trio.disks[0].crash();
      ASSERT_OK(trio.start(0));
      EXPECT_TRUE(trio.run_until([&] { return trio.members[0]->range("a", "z").body == before; }));
      trio.expect_healthy();
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Clusters, StartOrder,
                         testing::Values(Trio::Shape{true, true}, Trio::Shape{true, false},
                                         Trio::Shape{false, true}, Trio::Shape{false, false}),
                         [](const auto& each) {
                           return std::string(each.param.alone ? "One" : "Three") +
                                  (each.param.keeps_whole_wal ? "WithTheWholeWal" : "");
                         });

TEST(StartFromAPeer, ThatIsBehindEndsWithEveryWrite) {
  Trio trio;
  ASSERT_TRUE(trio.put("begins a segment", "v"));
  trio.run_for(seconds(1));
  trio.members[1].reset();
  ASSERT_TRUE(trio.put("later", "than the peer"));
  trio.run_for(seconds(35));
  for (auto& member : trio.members) member.reset();
  damage(trio.disks[0], "first");
  ASSERT_OK(trio.start(1));
  ASSERT_OK(trio.start(0));
  ASSERT_TRUE(trio.put("after", "the repair"));
  EXPECT_THAT(trio.members[trio.leader()]->range("later").body,
              testing::HasSubstr("than the peer"));
}

}  // namespace
}  // namespace keelson::store
