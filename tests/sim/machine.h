// One machine of the cluster: its disk and its clock, which stay, and the process that runs there
// until it ends in one of many ways.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/metrics.h"
#include "backends/state/store/make_store.h"
#include "shim/os/system.h"
#include "shim/watch/hub.h"
#include "tests/sim/machine_clock.h"
#include "tests/sim/network.h"
#include "tests/sim/raft_rules.h"
#include "tests/sim/truth.h"
#include "tests/sim/watched_log.h"
#include "tests/support/sim_disk.h"

namespace keelson::sim {

// Injected bugs, each of which a checker has to catch.
struct InjectedBugs {
  core::InjectedBug injected_bug = core::InjectedBug::kNone;
  bool forgetful = false;          // acknowledges before the sync
  bool progress_ahead = false;     // in the watch hub
  bool stale_lease_reads = false;  // TimeToLive skips its barrier
  bool no_bootstrap_check = false;
  bool no_reconfiguration_check = false;
  AuthBug auth = AuthBug::kNone;
  store::InjectedDeadlock deadlock = store::InjectedDeadlock::kNone;
  // Called if a thread blocks for ever, which leaves no way to go on. Null: the program aborts.
  void (*on_deadlock)() = nullptr;
};

// What all machines share.
struct Common {
  Timeline& time;
  Trace& trace;
  Truth& truth;
  Network& network;
  RaftRules& raft_rules;
  InjectedBugs bugs;
  // So little that entries and requests wait for it, and a snapshot replaces a released state.
  bool scarce_memory = false;
};

enum class End : uint8_t {
  kPower,  // what was not synced is lost, torn or there
  kKill,   // the disk has all that was written
  kStop,   // in good order
};

class Machine {
 public:
  // `initial_members`: of a new cluster; none: it joins one as `joins` says.
  Machine(Common& common, int number, std::vector<model::Member> initial_members,
          std::optional<backends::Identity> joins, uint64_t seed);
  ~Machine();

  int number() const { return number_; }
  MemberId id() const { return id_; }
  bool up() const { return process_ != nullptr; }
  // It was a member and is none any more.
  bool removed() const { return common_.truth.removed(id_); }
  // True if it is up by now: a disk that dies meanwhile, and nothing else, may end the start.
  bool start();
  void end(End how);
  // Nothing moves in the process until then, and what is sent to it waits.
  void pause(base::Duration time);

  // A bit of its write-ahead log changes on the disk. Then the process may refuse to start, or end,
  // and say why; but it may not serve what it finds. REQUIRES: !up().
  void rot(tests::SeededRandom& choice);
  // Its database file loses a page, goes back to an earlier copy or disappears. The process must
  // start with all that it has promised, or refuse; then the file is put back. REQUIRES: !up().
  void damage_database(tests::SeededRandom& choice);
  // While the disk is full no file grows.
  void set_disk_full(bool full);
  using Files = std::map<std::string, std::string>;  // contents by path
  Files copy_files();
  // As after rot(), the process may then end. REQUIRES: !up().
  void replace_files(const Files& files);
  // Empties the directory. The next start asks these peers first. REQUIRES: !up().
  void wipe(std::vector<Machine*> peers);
  // Its directory is of no use any more.
  bool lost() const { return lost_; }

  // Of the process. REQUIRES: up().
  model::Store& store();
  model::Cluster& cluster();
  watch::Hub& hub();
  WatchedLog& log();
  // Null unless memory is scarce.
  const std::shared_ptr<base::MemoryBudget>& memory_budget() const;
  uint64_t life() const { return life_; }  // a number that no other process here has

  // Something comes from outside, now or when the pause is over. If the process ends before, or is
  // not there, `lost` happens instead.
  void arrive(Act act, Act lost = nullptr);
  // The process sends something, that is there after `latency`; nothing leaves it after its end.
  void send(base::Duration latency, Act act);

  // Checks a vote or an acknowledgement, and holds the member to it after a crash.
  void promises(const core::Message& message);

  MachineClock clock;
  tests::SimDisk disk;
  base::Duration sync_time = std::chrono::microseconds(500);  // the longest
  // The WAL's thread takes up to this much longer for a write or sync, and does none before that.
  base::Duration wal_delay{0}, wal_stalled_until{0};
  // The apply thread does not run before this time, while Raft does.
  base::Duration apply_stalled_until{0};
  // It may die by its disk.
  bool disk_may_fail = false;

 private:
  struct Process;
  std::unique_ptr<Process> make_process();
  void run();
  base::Duration do_all();
  bool step_wal();
  void step_others();
  bool is_blocked(const std::string& worker) const;
  base::Duration next_due(std::optional<base::MonotonicTime> hub) const;
  void sleep(base::Duration time);
  void wake(base::Duration time);
  bool may_die(const std::string& why);
  bool passes_bootstrap_check();
  void keep_discarded_database(const std::string& path);
  bool undo_damage();

  Common& common_;
  const int number_;
  const std::vector<model::Member> founders_;
  const std::optional<backends::Identity> joins_;
  tests::SeededRandom random_;
  os::OpenSslDigests digests_;
  MemberId id_;
  ClusterId cluster_id_;
  std::vector<Machine*> peers_to_ask_;
  uint64_t life_ = 0;
  base::Duration paused_until_{0};
  std::optional<base::Duration> wakes_;
  std::string dead_;              // why the process has to end
  std::string intact_database_;   // from its damage or removal until a start succeeds
  std::string earlier_database_;  // as of the last damage_database()
  base::Duration wal_busy_until_{0};
  bool in_wal_thread_ = false;
  base::Duration slept_{0};        // since the process last came to rest
  uint64_t unreported_syncs_ = 0;  // since the log thread's last step, so Raft may not know yet
  bool ending_ = false;
  bool rotten_ = false, lost_ = false, disk_full_ = false;
  std::unique_ptr<Process> process_;
};

}  // namespace keelson::sim
