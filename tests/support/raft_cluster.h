// A cluster of Raft's members in one thread, whose network, disks, clients and accidents a seed
// decides. Time is simulated: a tick is ten units. The same seed gives the same history.
//
// The network loses, delays, repeats and reorders, and members are cut off, also in one direction
// only; saves and the store are late; machines die and lose what was not synced; logs are
// compacted; members are added, promoted and removed; leadership is handed over.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/core/raft.h"
#include "tests/support/raft_member.h"
#include "tests/support/raft_witness.h"
#include "tests/support/seeded_random.h"

namespace keelson::tests {

class RaftCluster {
 public:
  struct Options {
    core::InjectedBug injected_bug = core::InjectedBug::kNone;
    std::function<void(const std::string&)> trace = {};  // gets a line for each step
    bool pre_vote = true;
  };
  struct Counts {
    uint64_t steps = 0, elections = 0, committed = 0, reads = 0, crashes = 0, snapshots = 0,
             changes = 0, transfers = 0;
  };

  RaftCluster(uint64_t seed, Options options);

  // Both return the first broken invariant, or "". Accidents for this long.
  std::string suffer(uint64_t ticks);
  // All accidents end. First a quorum has to work while the others are still cut off, in any way;
  // then every member has to catch up, and to serve.
  std::string heal();

  const Counts& counts() const { return counts_; }
  // Of all that happened.
  uint64_t digest() const { return digest_; }

 private:
  struct Event {
    uint64_t time, number;
    std::function<void()> act;
  };
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return std::pair(a.time, a.number) > std::pair(b.time, b.number);
    }
  };
  // How much a seed wants of each accident.
  struct Weather {
    uint64_t loss, twice, slow, save, hang;  // percent, but `save`: the most units of time
    uint64_t crash, cut;                     // of a thousand client steps
  };

  void log(const std::function<std::string()>& line);
  void after(uint64_t time, std::function<void()> act);
  void run_until(uint64_t time);

  // --- members ---
  RaftMember& add(MemberId id, RaftDisk disk);
  void start(MemberId id);
  void crash(MemberId id);
  // Runs `act` after `time` unless the member dies before.
  void after_in_life(MemberId id, uint64_t time, std::function<void(RaftMember&)> act);
  void tick(MemberId id);
  void attend(RaftMember& member);  // after each input: its disk and its store go to work
  std::vector<RaftMember*> up();
  core::Members latest_members() const;

  // --- network ---
  void carry(core::Message message);
  void deliver(const core::Message& message);
  void carry_snapshot(core::Message message);
  bool cut_off(MemberId from, MemberId to) const;

  // --- clients and accidents ---
  void client();
  void use(RaftMember& member);
  void propose(RaftMember& member, std::vector<core::Entry> entries);
  void change_members(RaftMember& member);
  void accident();
  void cut();
  std::string converged();
  std::string work_in_part();
  void try_out(RaftMember& member);

  SeededRandom random_;
  const Options options_;
  Weather weather_;
  RaftWitness witness_;
  RaftWorld world_;
  std::map<MemberId, std::unique_ptr<RaftMember>> members_;
  std::map<MemberId, uint32_t> lives_;
  std::set<MemberId> saving_, applying_;  // members whose disk or store has an event to come
  std::set<std::pair<MemberId, MemberId>> cuts_;
  std::priority_queue<Event, std::vector<Event>, Later> events_;
  uint64_t now_ = 0, next_event_ = 0, next_entry_ = 0, next_read_ = 0, next_member_ = 0;
  bool healed_ = false;
  uint64_t digest_ = 0;
  Counts counts_;
};

}  // namespace keelson::tests
