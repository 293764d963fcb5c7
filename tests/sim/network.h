// The network between the members: it loses, delays, repeats and reorders; lines are cut in one
// direction or both, and clogged.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/node/network.h"
#include "tests/sim/timeline.h"
#include "tests/sim/trace.h"
#include "tests/support/seeded_random.h"

namespace keelson::sim {

// It is registered before the member has a machine.
inline std::string url_of_added_member(MemberId id) {
  return "http://x" + std::to_string(id.value()) + ":2380";
}

class Machine;

class Network {
 public:
  struct Weather {
    uint64_t lost = 0, twice = 0, late = 0;  // percent of the messages
    base::Duration latency = std::chrono::microseconds(300);
  };

  Network(Timeline& time, Trace& trace, uint64_t seed);

  // One process' side, until it is destroyed.
  std::unique_ptr<node::Network> connect(Machine& machine, MemberId self, node::Inbound& inbound);

  // Runs `act` in the process of member `to`, unless it is lost like a message. For peer HTTP.
  void deliver(Machine& from, MemberId to, std::function<void(Machine&)> act);

  Weather weather;
  // What the one says to the other is lost, or no more.
  void cut(MemberId from, MemberId to) { cuts_.emplace(from, to); }
  // What the one says to the other comes at that time at the earliest.
  void clog(MemberId from, MemberId to, base::Duration until) { clogs_[{from, to}] = until; }
  void mend() { cuts_.clear(); }
  void heal();
  uint64_t snapshots() const { return snapshots_; }  // that came whole
  bool reaches(MemberId from, MemberId to) { return reached(from, to) != nullptr; }
  // Whether a running member has heard of another one.
  bool knows_others(MemberId member) const;

 private:
  class Side;
  using Body = std::function<bool(node::BodySink&)>;
  struct Parcel {
    MemberId from;
    core::Message message;
    std::weak_ptr<Body> body;  // of a snapshot
  };

  void dial();
  bool answer_stranger(MemberId from, const Side& called);
  base::Duration latency(MemberId from, MemberId to);
  void break_off(MemberId gone);
  void carry(Side& from, Parcel parcel);
  void arrive(Parcel parcel);
  void arrive_snapshot(Parcel parcel);
  // Null: it is not there, or the line is cut.
  Side* reached(MemberId from, MemberId to);

  Timeline& time_;
  Trace& trace_;
  tests::SeededRandom random_;
  std::map<MemberId, Side*> sides_;
  std::set<std::pair<MemberId, MemberId>> cuts_;
  std::map<std::pair<MemberId, MemberId>, base::Duration> clogs_;
  uint64_t snapshots_ = 0;
};

}  // namespace keelson::sim
