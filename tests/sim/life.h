// One run of a seed: a cluster under load while things go wrong, then a time in which all goes
// well, after which nothing may be owed.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/faults.h"

namespace keelson::sim {

struct Outcome {
  std::string fault;  // the first broken promise, or ""
  uint64_t digest = 0;
  uint64_t operations = 0, answers = 0, events = 0, faults = 0, snapshots = 0, lost = 0;
  bool crashed = false;  // `fault` is the exit of a server, and no finding of a checker
  uint64_t permitted = 0, denied = 0;  // see AuthChecker
};

struct Story {
  InjectedBugs bugs = {};
  bool aloud = false;
  size_t members = 0;         // 0: as the seed says
  Trouble trouble = nullptr;  // none: as the seed says
  bool changes_members = false;
  bool replaces_lost = false;    // and changes no other members
  bool stays_available = false;  // see availability.h
  bool auth = false;             // see auth_client.h
  bool scarce_memory = false;    // see Common
  base::Duration length = std::chrono::seconds(60);
};

Outcome live(uint64_t seed, const Story& story = {});

}  // namespace keelson::sim
