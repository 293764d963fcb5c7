// A store of one to five members and its copies, which share a backup destination. A seed chooses
// the kinds of faults. The checks are the invariants of election/writer_election.h.
#pragma once

#include <bitset>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/base/random.h"
#include "backends/transfer/backup/election/writer_election.h"
#include "shim/os/posix_file.h"
#include "shim/os/system.h"
#include "tests/backends/transfer/backup/sim/destination.h"
#include "tests/backends/transfer/backup/sim/scheduler.h"

namespace keelson::backup::sim {

class Process;

inline constexpr std::chrono::seconds kInterval(2);

// The change of each revision from 1, by a number that no other change has.
using History = std::vector<size_t>;

struct Host {
  MemberId id;
  std::string location;
  std::shared_ptr<Process> process = nullptr;
  bool has_data = false;
  base::Duration clock_skew{0}, clock_jump{0}, clock_set_at{0};
  base::Duration started_at{0}, located_at{0}, down_until{0}, paused_until{0};
  base::Duration cut_off_until{0};  // from the other members or the database
  base::Duration outage_until{0};   // of the destination
  base::Duration live_until{0};     // in the table of SQL instances
};

// What the members of a store agree on.
struct Database {
  std::string name;
  History history = {0};
  Revision compacted = -1;
  MemberId leader = {};
  uint64_t term = 1;
  std::vector<Host> hosts = {};
};

struct Outcome {
  std::string violation;  // the first one, which starts with the invariant's number
  std::string trace;
};

class World {
 public:
  World(uint64_t seed, InjectedBug injected);
  Outcome run();

  // For the processes.
  base::Duration now() const { return scheduler.now(); }
  base::Duration latency(Host& host);
  bool request_fails() { return has(kFlakyDestination) && !calm_ && one_in(40); }
  // See Destination::Hooks::hold. The writer may die with its request under way.
  bool hold(const Database& database, Host& host, const std::string& path, std::string_view bytes);
  bool keeps_files() const { return !has(kEmptiedDestination); }
  bool may_lack_writes() const { return has(kRollback) || has(kCopy); }
  void check_put(const Database& database, const Host& host, const std::string& path);
  void expect(bool condition, const std::string& violation);
  void note(const Database& database, const Host& host, const std::string& event);

  base::SeededRandom random;
  const InjectedBug bug;
  const bool sql;
  const bool watches_missing_writes;
  Scheduler scheduler;
  Files files;
  Destination destination{files, {}};  // without faults
  os::OpenSslDigests digests;
  os::SystemThreads threads;
  const std::unique_ptr<base::FileSystem> file_system = os::make_posix_file_system();

 private:
  enum Fault : uint8_t {
    kCrash,
    kStop,
    kPause,
    kPartition,
    kOutage,
    kFlakyDestination,
    kRequest,
    kCompaction,
    // After these a restore may have to ask for the timeline.
    kClockJump,
    kCopy,
    kRollback,
    kEmptiedDestination,
    kFaults,
  };

  bool has(Fault fault) const { return faults_[fault]; }
  bool one_in(uint64_t count) { return random.below(count) == 0; }
  base::Duration up_to(base::Duration limit);
  void add_database(Database database);
  void pass(base::Duration time);
  void tick(Database& database);
  void elect(Database& database);
  void commit(Database& database);
  void inject(Fault fault, Database& database, Host& host);
  void roll_back(Database& database);
  void deliver_late_writes();
  void check_head(const std::string& timeline);
  void check_promises(const std::string& timeline);
  void check_steady_writers();
  void stop_all();
  void check_restore(const Database& database, size_t revision, const std::string& invariant);
  void check_one_timeline();

  struct Written {
    std::string database;
    base::Duration claimed_at;
    Head head = {};                    // the last one
    std::set<Revision> promised = {};  // restorable, according to a head and the full backups
  };
  struct LateWrite {
    const Database& database;
    const Host& host;
    std::string path, bytes;
  };

  const size_t size_;
  const base::Duration max_latency_;
  const uint64_t ticks_per_write_;
  const std::bitset<kFaults> faults_;
  const bool has_late_writes_;
  std::multimap<base::Duration, LateWrite> late_writes_;  // by the time of arrival
  bool calm_ = false;
  // A member has started a timeline beside one that it could not recognize: its last revision was
  // compacted, or the member could not tell itself from a copy. A restore may then ask.
  bool unrecognized_ = false;
  std::vector<size_t> previous_change_ = {0};
  std::map<std::string, Written> timelines_;
  std::map<uint32_t, size_t> last_change_;  // by the ID of a segment
  Outcome outcome_;
  std::deque<Database> databases_;
};

}  // namespace keelson::backup::sim
