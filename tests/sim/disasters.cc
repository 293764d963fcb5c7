#include "tests/sim/disasters.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

namespace keelson::sim {

namespace {
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Trio {
  Machine *leader, *follower, *other;
};

// Three voters that are up and know each other as started, or none.
std::optional<Trio> healthy_trio(World& world, tests::SeededRandom& random) {
  Machine* leader = world.leader();
  std::vector<Machine*> followers;
  const auto is_ready = [](const model::Member& each) {
    return !each.is_learner && !each.client_urls.empty();
  };
  for (const auto& machine : world.machines) {
    if (machine->removed()) continue;
    if (!machine->up() || machine->store().status().leader == MemberId()) return std::nullopt;
    const std::vector<model::Member> members = machine->cluster().members();
    if (members.size() != 3 || !std::ranges::all_of(members, is_ready)) return std::nullopt;
    if (machine.get() != leader) followers.push_back(machine.get());
  }
  if (leader == nullptr || followers.size() != 2) return std::nullopt;
  const size_t first = random.below(2);
  return Trio{leader, followers[first], followers[1 - first]};
}

// Strikes a healthy cluster, at most once per `interval`.
Trouble when_healthy(base::Duration interval, void (*strike)(World&, Trio, tests::SeededRandom&)) {
  return [interval, strike, next = base::Duration::zero()](World& world,
                                                           tests::SeededRandom& random) mutable {
    const std::optional<Trio> trio = healthy_trio(world, random);
    if (!trio || world.time.now() < next) return;
    next = world.time.now() + interval;
    strike(world, *trio, random);
  };
}

void fill_disk(World& world, Trio trio, tests::SeededRandom& random) {
  Machine* machine = random.chance(60) ? trio.leader : trio.follower;
  machine->set_disk_full(true);
  world.time.after(seconds(25), [machine] { machine->set_disk_full(false); });
}

void stall_disk(World& world, Trio trio, tests::SeededRandom& random) {
  (random.chance(70) ? trio.leader : trio.follower)->wal_stalled_until =
      world.time.now() + seconds(16);
  if (world.time.now() + seconds(15) > Story().length) return;
  world.time.after(seconds(12), [&world] {
    world.time.after(seconds(3), [&world, before = world.truth.latest()] {
      if (world.truth.latest() == before) world.trace.fault("one stalled disk stops all writes");
    });
  });
}

void stall_all_or_slow_one(World& world, Trio trio, tests::SeededRandom& random) {
  if (random.chance(50)) {
    for (const auto& each : world.machines)
      each->wal_stalled_until = world.time.now() + milliseconds(random.between(9000, 9500));
  } else {
    trio.leader->wal_delay = milliseconds(500);
  }
  world.time.after(seconds(12), [&world, trio, term = trio.leader->log().raft().term()] {
    trio.leader->wal_delay = {};
    if (trio.leader->log().raft().term() != term) world.trace.fault("slow disks cause an election");
  });
}

void lose_proposals(World& world, Trio trio, tests::SeededRandom& random) {
  const base::Duration length = milliseconds(random.between(300, 3000));
  if (random.chance(50)) {
    world.network.clog(trio.follower->id(), trio.leader->id(), world.time.now() + length);
  } else {
    world.network.cut(trio.leader->id(), trio.follower->id());
    world.time.after(length, [&world] { world.network.mend(); });
  }
  world.time.after(length / 2, [trio] {
    trio.leader->arrive(
        [trio] { trio.leader->cluster().move_leadership(trio.other->id(), [](model::Error) {}); });
  });
}

void wipe_follower(World& world, Trio trio, tests::SeededRandom& random) {
  const base::Duration lag = milliseconds(random.between(200, 900));
  world.isolate(*trio.other, lag);
  world.time.after(lag + milliseconds(1), [&world, trio, kills = random.chance(50)] {
    kills ? trio.leader->end(End::kKill) : world.isolate(*trio.leader, seconds(4));
    trio.follower->end(End::kPower);
    trio.follower->wipe({trio.leader, trio.other});
    trio.follower->start();
  });
}

void fail_follower_sync(World& world, Trio trio, tests::SeededRandom& random) {
  const base::Duration lag = milliseconds(random.between(200, 900));
  world.isolate(*trio.other, lag);
  world.time.after(lag / 2, [trio] {
    trio.follower->disk_may_fail = true;
    trio.follower->disk.fail_sync_after(1);
  });
  world.time.after(lag + milliseconds(1),
                   [&world, trio] { world.isolate(*trio.leader, seconds(6)); });
}

void roll_back_follower(World& world, Trio trio, tests::SeededRandom& random) {
  Machine* machine = trio.follower;
  world.time.after(milliseconds(random.between(10, 4000)), [machine, copy = machine->copy_files()] {
    machine->end(End::kKill);
    machine->replace_files(copy);
    machine->start();
  });
}

void reconfigure_in_outage(World& world, Trio trio, tests::SeededRandom& random) {
  using Kind = model::MembershipChange::Kind;
  // The end of the run heals the network, and the same requests would then be legitimate.
  if (world.time.now() + seconds(10) > Story().length) return;
  world.isolate(*trio.other, seconds(18));
  for (int i = 0; i < 4; ++i) {
    Machine* asked = random.chance(50) ? trio.leader : trio.follower;
    model::MembershipChange change{Kind::kAdd, {}, {"http://absent:2380"}, {}, {}};
    if (random.chance(50)) change = {Kind::kRemove, trio.follower->id(), {}, {}, {}};
    world.time.after(seconds(random.between(2, 9)), [asked, change] {
      asked->arrive([asked, change] {
        asked->cluster().change_members(change, [](const model::MembersReply&) {});
      });
    });
  }
}
}  // namespace

Story full_disk_story() {
  return {.members = 3, .trouble = when_healthy(seconds(28), fill_disk), .stays_available = true};
}

Story wiped_member_story() {
  return {.members = 3, .trouble = when_healthy(seconds(8), wipe_follower), .replaces_lost = true};
}

Story failed_sync_story() {
  return {.members = 3, .trouble = when_healthy(seconds(8), fail_follower_sync)};
}

Story stale_directory_story() {
  return {.members = 3,
          .trouble = when_healthy(seconds(8), roll_back_follower),
          .replaces_lost = true,
          .stays_available = true};
}

Story risky_reconfiguration_story() {
  return {.members = 3,
          .trouble = when_healthy(seconds(22), reconfigure_in_outage),
          .stays_available = true};
}

Story stalled_disk_story() {
  return {.members = 3, .trouble = when_healthy(seconds(20), stall_disk)};
}

Story shared_stall_story() {
  return {.members = 3, .trouble = when_healthy(seconds(16), stall_all_or_slow_one)};
}

Story lost_proposal_story() {
  return {
      .members = 3, .trouble = when_healthy(seconds(4), lose_proposals), .stays_available = true};
}

Story scarce_memory_story() {
  return {.scarce_memory = true};
}

Story story_of(uint64_t seed) {
  switch (seed % 20) {
    case 3:
      return full_disk_story();
    case 5:
      return stalled_disk_story();
    case 7:
      return wiped_member_story();
    case 9:
      return shared_stall_story();
    case 11:
      return lost_proposal_story();
    case 13:
      return stale_directory_story();
    case 17:
      return risky_reconfiguration_story();
    default:
      return {.auth = seed % 3 == 0, .scarce_memory = seed % 7 < 2};
  }
}

}  // namespace keelson::sim
