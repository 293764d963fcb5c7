// The state of the model in model.h, and what an instance does in it.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "tests/backends/sql/choice/model.h"

namespace keelson::tests::choice {

inline constexpr int kServers = 3;
inline constexpr int8_t kNone = -1;

// Every write and bump is a bit, the later ones higher. A log or a position is a set of them.
using Log = uint8_t;

// What replication and restores copy.
struct Data {
  bool exists = true;
  Log log = 0;
  bool truncated = false;  // up to the head
  int8_t timeline = 1;
  int8_t named = 0;  // the identity in the record
  int8_t epoch = 1, taken_at = 0;
};

struct Server {
  bool up = true, primary = false;
  bool read_only = false;  // although it is no replica
  int8_t id = 0, address = 0;
  Data data;
};

enum class Timer : uint8_t { kUnset, kRunning, kExpired };

struct Instance {
  bool running = true, remembers = true, serving = true;
  int8_t connection = 0;  // a server, or kNone
  int8_t home = 0;        // an address, or kNone
  int8_t epoch = 1, taken_at = 0;
  Log position = 0;
  Log bumps = 0;  // the last one that it has seen
  std::array<bool, kServers> cut_off{}, rival{};
  std::array<Timer, kServers> writable_for{};
  Timer home_away = Timer::kUnset;
  // The checker's own account of the last three.
  std::array<Timer, kServers> true_writable_for{};
  std::array<bool, kServers> true_rival{};
  Timer true_home_away = Timer::kUnset;
};

// Has no padding, so its bytes identify it.
struct World {
  std::array<Server, kServers> servers;
  std::array<Instance, 2> instances;
  int8_t target = 0;  // of the single address
  int8_t leader = 0;  // with Events::kReadOnlyCopies, the server that is meant to be the primary
  Log bumps = 0;      // which bits are bumps
  int8_t entries = 0, writes = 0, takeovers = 0, events = 0;
  int8_t overlap = kNone;  // the old primary of a switchover that still accepts writes
};

int8_t identity_of(const ChoiceModel& model, const Server& server);
void let_time_pass(Instance& instance);
// `keelson bump-revision` on that server.
void run_command(const ChoiceModel& model, World& world, Server& server);

// The instance chooses a server, and uses it if it may. Returns what it did wrong, or "".
std::string survey(const ChoiceModel& model, World& world, Instance& instance);

}  // namespace keelson::tests::choice
