// What goes wrong: machines that die, hang and come back, lines that are cut and clogged, weather
// that changes, disks that are slow, full or fail, clocks that jump, leadership transfers.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "tests/sim/world.h"

namespace keelson::sim {

// In place of all that a seed may choose.
using Trouble = std::function<void(World&, tests::SeededRandom&)>;

class Faults {
 public:
  Faults(World& world, uint64_t seed, Trouble trouble = nullptr)
      : world_(world), random_(seed), trouble_(std::move(trouble)) {}
  void begin();
  // All goes well from now on: lines are whole, and every machine is up.
  void end();
  uint64_t count() const { return count_; }

 private:
  void plan();
  void strike();
  void strike_machine(Machine& machine);
  void strike_lines(Machine& machine);
  void stall_wal(Machine& machine);
  void transfer_leadership();
  void change_weather();
  void die(Machine& machine, End how);
  void tend();  // those that are down come back some time
  base::Duration while_(uint64_t most) {
    return std::chrono::milliseconds(random_.between(most / 20, most));
  }

  World& world_;
  tests::SeededRandom random_;
  const Trouble trouble_;
  bool over_ = false;
  uint64_t count_ = 0;
};

}  // namespace keelson::sim
