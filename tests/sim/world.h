// A whole cluster in one thread: machines, the network between them, and what is known to be true.
// Everything that happens follows from the seed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/machine.h"

namespace keelson::sim {

struct World {
  World(uint64_t seed, size_t members, const InjectedBugs& bugs, bool aloud, bool scarce_memory);

  // Lets time pass until then, or until a promise is broken: false.
  bool run_until(base::Duration end);
  // One that is up, or null.
  Machine* any_up(tests::SeededRandom& choice);
  Machine* leader();
  // Partitions one member from all others. The whole network is mended after `duration`.
  void isolate(const Machine& member, base::Duration duration);
  // All are up and show the same, which is all that was ever shown.
  bool converged();
  // Asks all for the hash of all they have. "" or who differs.
  std::string hashes();

  tests::SeededRandom random;
  Timeline time;
  Trace trace;
  Truth truth;
  Network network;
  RaftRules raft_rules;
  Common common;
  model::Caller caller;       // of clients that must not be denied: root in a story with auth
  bool auth_enabled = false;  // after the last committed entry
  int64_t unanswered = 0;     // requests that a store has got, and owes a response to
  std::vector<std::unique_ptr<Machine>> machines;
};

}  // namespace keelson::sim
