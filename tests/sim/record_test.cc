// The correctness bugs on etcd's own record, as stories that would show them: each by the number of
// its issue there. Clients read, write, watch and have leases all the while, and every promise of
// the simulation holds.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "tests/sim/first_seed.h"
#include "tests/sim/life.h"

namespace keelson::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Several seeds of a story; the sum of what they came to.
Outcome tell(Story story, int seeds = 4) {
  const uint64_t first = first_seed();
  story.length = seconds(20);
  story.aloud = std::getenv("KEELSON_SEED") != nullptr;
  Outcome sum;
  for (uint64_t seed = first; seed < first + static_cast<uint64_t>(seeds); ++seed) {
    const Outcome one = live(seed, story);
    EXPECT_EQ(one.fault, "") << "KEELSON_SEED=" << seed;
    sum.answers += one.answers;
    sum.events += one.events;
    sum.faults += one.faults;
    sum.snapshots += one.snapshots;
    sum.lost += one.lost;
  }
  EXPECT_GT(sum.answers, 500u);
  EXPECT_GT(sum.events, 500u);
  EXPECT_GT(sum.faults, 8u);
  return sum;
}

// Dies within the next disk operations.
void die_soon(Machine& machine, uint64_t operations) {
  machine.disk_may_fail = true;
  machine.disk.die_after(operations);
}

void compact(World& world, Machine& machine, Revision behind) {
  const Revision to = std::max<Revision>(1, world.truth.latest() - behind);
  machine.arrive([&machine, to] {
    model::Command command;
    command.body = model::CompactionRequest{to, false};
    machine.store().propose(std::move(command), [](const model::Reply&) {});
  });
}

void defragment(Machine& machine) {
  machine.arrive([&machine] { machine.store().defragment([](model::Error) {}); });
}

// 13766: the revision was inconsistent after a crash under load.
// 15220: progress was told ahead of the events.
TEST(Record, KilledUnderLoad) {
  tell({.trouble = [](World& world, tests::SeededRandom& random) {
    if (Machine* machine = world.any_up(random)) machine->end(End::kKill);
  }});
}

// 14370: a lone member lost what it had acknowledged.
TEST(Record, ALoneMemberLosesItsPower) {
  tell({.members = 1, .trouble = [](World& world, tests::SeededRandom& random) {
          if (Machine* machine = world.any_up(random)) die_soon(*machine, random.between(1, 30));
        }});
}

// 14685: a crash during defrag lost the revision. 20271: a snapshot was applied beside one.
TEST(Record, KilledWhileItDefragments) {
  tell({.trouble = [](World& world, tests::SeededRandom& random) {
    Machine* machine = world.any_up(random);
    if (machine == nullptr) return;
    if (random.chance(30)) return world.isolate(*machine, seconds(4));
    defragment(*machine);
    if (machine->up() && random.chance(50)) die_soon(*machine, random.between(1, 20));
  }});
}

// 15271: a watch went back in time when its member got a snapshot. 18055: two came in short time.
TEST(Record, CutOffUntilItNeedsASnapshot) {
  const Outcome sum = tell({.trouble = [](World& world, tests::SeededRandom& random) {
    if (Machine* machine = world.any_up(random)) world.isolate(*machine, seconds(3));
  }});
  EXPECT_GT(sum.snapshots, 0u);
}

// 17780: the revision fell after a crash in a compaction. 18089: an event was dropped where a
// deletion was compacted. 19179: one was missing for a watch from the compacted revision on. 18667:
// a transaction over compacted revisions made members differ.
TEST(Record, KilledWhileItCompacts) {
  tell({.trouble = [](World& world, tests::SeededRandom& random) {
    Machine* machine = world.any_up(random);
    if (machine == nullptr) return;
    compact(world, *machine, static_cast<Revision>(random.below(4)));
    if (machine->up() && random.chance(40)) die_soon(*machine, random.between(1, 10));
  }});
}

// 17529: events were lost where a stream starved. 17247: they came twice.
TEST(Record, SlowDisksAndLines) {
  tell({.trouble = [](World& world, tests::SeededRandom& random) {
    world.network.weather = {10, 10, 20, milliseconds(random.between(1, 30))};
    if (Machine* machine = world.any_up(random)) {
      machine->sync_time = milliseconds(random.between(1, 100));
    }
  }});
}

// 20221: a watch from a future revision, at a member that lags, was told of the past. 20418: reads
// were stale after a leader had been paused.
TEST(Record, PausedLeaders) {
  tell({.trouble = [](World& world, tests::SeededRandom& random) {
    Machine* machine = random.chance(70) ? world.leader() : world.any_up(random);
    if (machine != nullptr) machine->pause(milliseconds(random.between(500, 4000)));
  }});
}

// Three members that vote, and all is well.
bool whole(World& world) {
  const auto bad = [](const auto& each) { return !each->up() && !each->removed(); };
  Machine* leader = world.leader();
  if (leader == nullptr || std::ranges::any_of(world.machines, bad)) return false;
  const std::vector<model::Member> members = leader->cluster().members();
  return members.size() > 2 && std::ranges::none_of(members, &model::Member::is_learner);
}

// A bit of the log or of the database file changes at rest. A member without another copy says so
// and ends, and is replaced by a new member, which the others bring up to date.
TEST(Disk, ABitChanges) {
  const Outcome sum = tell({.trouble =
                                [](World& world, tests::SeededRandom& random) {
                                  if (!whole(world)) return;
                                  Machine* machine = world.any_up(random);
                                  machine->end(End::kKill);
                                  machine->rot(random);
                                },
                            .changes_members = true},
                           8);
  EXPECT_GT(sum.lost, 0u);
}

}  // namespace
}  // namespace keelson::sim
