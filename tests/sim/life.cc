#include "tests/sim/life.h"

#include <deque>
#include <optional>

#include "tests/sim/auth_client.h"
#include "tests/sim/availability.h"
#include "tests/sim/kv_client.h"
#include "tests/sim/lease_client.h"
#include "tests/sim/maintenance_client.h"
#include "tests/sim/membership.h"
#include "tests/sim/watch_client.h"

namespace keelson::sim {

namespace {
using std::chrono::seconds;
constexpr base::Duration kCalm = seconds(5), kRest = seconds(30);
constexpr size_t kClients = 12, kWatches = 3, kLeases = 2;

// Three, and five or seven in one of ten.
size_t members_of(uint64_t seed) {
  return seed % 20 == 0 ? 7 : seed % 20 == 10 ? 5 : 3;
}

// Everything that a run has.
class Run {
 public:
  Run(uint64_t seed, const Story& story)
      : storm_(story.length),
        world_(seed, story.members == 0 ? members_of(seed) : story.members, story.bugs, story.aloud,
               story.scarce_memory),
        rules_(world_),
        faults_(world_, world_.random.next(), story.trouble),
        membership_(world_, world_.random.next(), story.replaces_lost),
        availability_(world_),
        maintenance_(world_, world_.random.next()),
        changes_members_(story.changes_members || story.replaces_lost ||
                         (!story.trouble && world_.random.chance(33))) {
    if (story.stays_available) availability_.check_until(storm_);
    for (size_t i = 0; i < kClients; ++i) clients_.emplace_back(world_, world_.random.next());
    for (size_t i = 0; i < kWatches; ++i) watches_.emplace_back(world_, world_.random.next());
    for (size_t i = 0; i < kLeases; ++i) leases_.emplace_back(world_, rules_, world_.random.next());
    if (story.auth) {
      world_.caller = {.user = model::kRootUser, .auth_revision = model::kAnyAuthRevision};
      auth_.emplace(world_, world_.random.next());
    }
  }

  // A process that ends answers its clients, who are still there.
  ~Run() {
    for (auto& machine : world_.machines) {
      if (machine->up()) machine->end(End::kPower);
    }
  }
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;

  Outcome live() {
    const std::string wrong = suffer() ? recover() : "";
    if (!wrong.empty()) world_.trace.fault(wrong);
    Outcome out{world_.trace.first_fault(), world_.trace.digest(), 0, 0, 0, faults_.count(),
                world_.network.snapshots()};
    for (const KvClient& client : clients_) {
      out.operations += client.asked();
      out.answers += client.answered();
    }
    for (const WatchClient& watch : watches_) out.events += watch.events();
    for (const auto& machine : world_.machines) out.lost += machine->lost() ? 1 : 0;
    if (auth_) {
      out.permitted = auth_->checker().permitted();
      out.denied = auth_->checker().denied();
    }
    out.crashed = world_.trace.crashed();
    return out;
  }

 private:
  bool suffer() {
    for (KvClient& client : clients_) client.begin();
    for (WatchClient& watch : watches_) watch.begin();
    for (LeaseClient& lease : leases_) lease.begin();
    if (auth_) auth_->begin();
    maintenance_.begin();
    faults_.begin();
    // A third of the clusters have their members replaced.
    if (changes_members_) membership_.begin();
    return world_.run_until(storm_);
  }
  // "" or what is still owed.
  std::string recover() {
    faults_.end();
    membership_.end();
    // Clients are served again before they stop.
    if (!world_.run_until(storm_ + kCalm)) return "";
    for (KvClient& client : clients_) client.stop();
    for (WatchClient& watch : watches_) watch.settle();
    for (LeaseClient& lease : leases_) lease.stop();
    if (auth_) auth_->stop();
    maintenance_.stop();
    std::string owed;
    for (base::Duration rest = seconds(2); rest < kRest; rest += seconds(1)) {
      if (!world_.run_until(storm_ + kCalm + rest)) return "";
      owed = this->owed();
      if (owed.empty()) return world_.hashes();
    }
    return owed;
  }
  std::string owed() {
    if (!world_.converged()) return "the members do not become equal";
    const Machine* leader = world_.leader();
    if (leader == nullptr) return "nobody leads";
    if (!world_.leader()->store().leases().empty()) return "a lease does not end";
    if (world_.unanswered != 0) return "a request is never answered";
    for (const auto& machine : world_.machines) {
      if (machine->up() && machine->log().status().unsaved_since)
        return "a database file does not get the last writes";
    }
    for (const WatchClient& watch : watches_) {
      if (std::string missing = watch.missing(); !missing.empty()) return missing;
    }
    return "";
  }

  const base::Duration storm_;
  World world_;
  LeaseRules rules_;
  Faults faults_;
  Membership membership_;
  AvailabilityChecker availability_;
  MaintenanceClient maintenance_;
  const bool changes_members_;
  std::deque<KvClient> clients_;
  std::deque<WatchClient> watches_;
  std::deque<LeaseClient> leases_;
  std::optional<AuthClient> auth_;
};
}  // namespace

Outcome live(uint64_t seed, const Story& story) {
  return Run(seed, story).live();
}

}  // namespace keelson::sim
