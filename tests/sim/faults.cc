#include "tests/sim/faults.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace keelson::sim {

using std::chrono::microseconds;
using std::chrono::milliseconds;

void Faults::begin() {
  plan();
  tend();
}

void Faults::plan() {
  world_.time.after(while_(4000), [this] {
    if (over_) return;
    strike();
    plan();
  });
}

void Faults::tend() {
  world_.time.after(while_(400), [this] {
    for (auto& machine : world_.machines) {
      if (!over_ && !random_.chance(20)) continue;
      // A process that had nothing to write has not noticed that its disk is gone.
      if (machine->up() && machine->disk.dead()) machine->end(End::kPower);
      if (!machine->up() && !machine->removed() && !machine->lost()) machine->start();
    }
    tend();
  });
}

void Faults::end() {
  over_ = true;
  world_.network.heal();
  for (auto& machine : world_.machines) {
    machine->sync_time = microseconds(500);
    machine->wal_delay = machine->wal_stalled_until = {};
    machine->set_disk_full(false);
    machine->disk.die_after(0);
    machine->disk.fail_sync_after(0);
  }
}

void Faults::strike() {
  ++count_;
  if (trouble_) return trouble_(world_, random_);
  Machine* machine = random_.chance(40) ? world_.leader() : nullptr;
  if (machine == nullptr) machine = world_.any_up(random_);
  const uint64_t what = random_.below(100);
  if (what < 15) return change_weather();
  if (what < 18) {
    for (auto& each : world_.machines) {
      if (each->up()) die(*each, End::kPower);
    }
    return;
  }
  if (machine == nullptr) return;
  if (what < 50) return strike_lines(*machine);
  strike_machine(*machine);
}

void Faults::die(Machine& machine, End how) {
  machine.end(how);
}

void Faults::strike_machine(Machine& machine) {
  switch (random_.below(16)) {
    case 0:
      return die(machine, End::kPower);
    case 1:
      return die(machine, End::kKill);
    case 2:
      return die(machine, End::kStop);
    case 3:
    case 4:  // in the middle of something
      machine.disk_may_fail = true;
      return machine.disk.die_after(random_.between(1, 60));
    case 5:
      machine.disk_may_fail = true;
      return machine.disk.fail_sync_after(random_.between(1, 20));
    case 6:
      return machine.pause(while_(4000));
    case 7:
      machine.sync_time = milliseconds(random_.between(1, 200));
      world_.time.after(while_(4000), [&machine] { machine.sync_time = microseconds(500); });
      return;
    case 8:
      machine.set_disk_full(true);
      return world_.time.after(while_(20'000), [&machine] { machine.set_disk_full(false); });
    case 9:
      return transfer_leadership();
    case 10:  // it repairs itself from a peer
      world_.trace.note("damage", {machine.number()});
      return machine.arrive(
          [&machine] { machine.log().storage().report_damage(*machine.log().storage().values()); });
    case 11:  // it starts from another copy, and may lose power again meanwhile
      die(machine, End::kPower);
      machine.damage_database(random_);
      machine.disk_may_fail = random_.chance(50);
      return machine.disk.die_after(machine.disk_may_fail ? random_.between(1, 40) : 0);
    case 12:
      machine.wal_delay = while_(600);
      return world_.time.after(while_(8000), [&machine] { machine.wal_delay = {}; });
    case 13:
    case 14:
      return stall_wal(machine);
    default:
      machine.clock.jump_wall(std::chrono::seconds(random_.between(0, 7200)) -
                              std::chrono::hours(1));
  }
}

// The power may fail during the stall, or while the backlog is being written.
void Faults::stall_wal(Machine& machine) {
  const base::Duration length = while_(random_.chance(25) ? 12'000 : 2000);
  world_.trace.note("stall", {machine.number(), length.count()});
  machine.wal_stalled_until = world_.time.now() + length;
  if (random_.chance(40)) return;
  const base::Duration cut = length + microseconds(random_.below(1000)) - microseconds(300);
  world_.time.after(cut, [this, &machine] {
    if (!over_ && machine.up()) die(machine, End::kPower);
  });
}

// To any member: one that is down, lags or has no vote, too.
void Faults::transfer_leadership() {
  Machine* leader = world_.leader();
  if (leader == nullptr) return;
  const Machine& to = *world_.machines[random_.below(world_.machines.size())];
  world_.trace.note("transfer", {leader->number(), to.number()});
  leader->arrive(
      [leader, id = to.id()] { leader->cluster().move_leadership(id, [](model::Error) {}); });
}

void Faults::strike_lines(Machine& machine) {
  // Those on this machine's side, which is cut off the others in one direction or both.
  std::vector<MemberId> near{machine.id()}, far;
  const bool more = random_.chance(30);
  for (auto& each : world_.machines) {
    if (each->id() == machine.id()) continue;
    (more && random_.chance(30) ? near : far).push_back(each->id());
  }
  const uint64_t how = random_.below(4);
  const base::Duration time = while_(6000), until = world_.time.now() + time;
  world_.trace.note("lines", {machine.number(), static_cast<int64_t>(how), time.count()});
  for (const MemberId a : near) {
    for (const MemberId b : far) {
      if (how == 0) {
        world_.network.clog(a, b, until);
        world_.network.clog(b, a, until);
        continue;
      }
      if (how != 1) world_.network.cut(a, b);
      if (how != 2) world_.network.cut(b, a);
    }
  }
  world_.time.after(time, [this] {
    if (!over_) world_.network.mend();
  });
}

void Faults::change_weather() {
  Network::Weather& weather = world_.network.weather;
  weather.lost = random_.chance(50) ? 0 : random_.below(20);
  weather.twice = random_.chance(50) ? 0 : random_.below(20);
  weather.late = random_.chance(50) ? 0 : random_.below(20);
  weather.latency = microseconds(random_.between(100, random_.chance(10) ? 50'000 : 2'000));
  world_.trace.note("weather", {static_cast<int64_t>(weather.lost),
                                static_cast<int64_t>(weather.twice), weather.latency.count()});
}

}  // namespace keelson::sim
