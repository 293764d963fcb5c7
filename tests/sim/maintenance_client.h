// Keeps the members' other waits busy: it asks for hashes, which yield to compactions, and takes
// the memory of responses for a moment, as a large download does.
#pragma once

#include <cstdint>

#include "tests/sim/world.h"

namespace keelson::sim {

class MaintenanceClient {
 public:
  MaintenanceClient(World& world, uint64_t seed) : world_(world), random_(seed) {}

  void begin() { think(); }
  void stop() { stopped_ = true; }

 private:
  void think();
  void ask_for_hashes(Machine& machine);
  void take_memory(Machine& machine);

  World& world_;
  tests::SeededRandom random_;
  bool stopped_ = false;
};

}  // namespace keelson::sim
