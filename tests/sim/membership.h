// Who runs the cluster: replaces its members one by one while everything else goes on. A new one
// joins as a learner, is promoted, and then an old one has to go.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/world.h"

namespace keelson::sim {

class Membership {
 public:
  // `only_lost`: no member is replaced that still has its data.
  Membership(World& world, uint64_t seed, bool only_lost)
      : world_(world), random_(seed), only_lost_(only_lost) {}
  void begin() { next(); }
  // Whoever has joined stays, whoever was removed leaves.
  void end() { over_ = true; }

 private:
  void next();
  const Machine* unreplaced() const;
  void change(const std::vector<model::Member>& members);
  void add();
  void start_new(const std::vector<model::Member>& members);
  void stop_strangers();
  void propose(model::MembershipChange change);

  World& world_;
  tests::SeededRandom random_;
  const bool only_lost_;
  const size_t founders_ = world_.machines.size();
  bool over_ = false;
};

}  // namespace keelson::sim
