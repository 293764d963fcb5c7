#include "tests/sim/machine.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <utility>

#include "absl/strings/match.h"
#include "api/base/status.h"
#include "tests/sim/lease_forwarding.h"
#include "tests/support/manual_threads.h"

namespace keelson::sim {

namespace {
using std::chrono::microseconds;
using std::chrono::milliseconds;

bool is_wal(const std::string& worker) {
  return worker == "wal";
}

// Only to be read: what is logged is no part of the digest.
class Logger final : public base::Logger {
 public:
  Logger(const Trace& trace, int number) : trace_(trace), number_(number) {}
  bool enabled(base::LogLevel) const override { return trace_.aloud(); }
  void write(base::LogLevel, std::string_view, std::string_view message,
             std::initializer_list<base::LogField> fields) override {
    if (!trace_.aloud()) return;
    std::cout << "  member " << number_ << ": " << message;
    for (const base::LogField& field : fields) {
      if (const auto* text = std::get_if<std::string>(&field.value))
        std::cout << "; " << field.name << " " << *text;
    }
    std::cout << '\n';
  }

 private:
  const Trace& trace_;
  const int number_;
};

// Between the store and the hub, so that what watchers see is compared first.
class Shown final : public model::EventSink {
 public:
  Shown(Truth& truth, model::EventSink& hub) : truth_(truth), hub_(hub) {}
  void on_events(std::span<const model::RevisionEvents> batch, Revision published) override {
    truth_.shown(batch);
    hub_.on_events(batch, published);
  }
  void on_compacted(Revision revision) override { hub_.on_compacted(revision); }
  void on_reset(Revision published, Revision compacted, bool went_back) override {
    hub_.on_reset(published, compacted, went_back);
  }
  void on_leader(bool present) override { hub_.on_leader(present); }

 private:
  Truth& truth_;
  model::EventSink& hub_;
};

store::StoreOptions store_options(int number) {
  store::StoreOptions out;
  out.name = "m" + std::to_string(number);
  out.client_urls = {"http://m" + std::to_string(number) + ":2379"};
  return out;
}

void make_memory_scarce(store::StoreOptions& options) {
  options.value_cache_bytes = 64;
  options.min_unsaved_bytes = 1000;
  options.memory_limit_bytes = 512 << 10;
  options.memory_budget = std::make_shared<base::MemoryBudget>(0, 1 << 20);
  options.unreserved_bytes = 200;
}

// Small, so that lagging readers are turned to history.
watch::HubOptions hub_options(bool progress_ahead) {
  watch::HubOptions out;
  out.stream_queue_bytes = 4000;
  out.lag_bytes = 8000;
  out.window_bytes = 64000;
  out.progress_interval = std::chrono::seconds(1);
  out.poll_shortest = milliseconds(50);
  out.progress_ahead = progress_ahead;
  return out;
}
}  // namespace

struct Machine::Process {
  Process(Machine& machine, uint64_t seed)
      : threads(machine.clock, [&machine](base::Duration time) { machine.sleep(time); }),
        logger(machine.common_.trace, machine.number()),
        random(seed) {
    threads.is_blocked = [&machine](const std::string& name) { return machine.is_blocked(name); };
  }

  tests::ManualThreads threads;
  std::shared_ptr<base::MemoryBudget> memory_budget;
  Logger logger;
  base::SeededRandom random;
  base::Registry metrics;
  std::unique_ptr<WatchedLog> log;
  std::unique_ptr<store::RunningStore> store;
  std::unique_ptr<watch::Hub> hub;
  std::unique_ptr<Shown> shown;
};

Machine::Machine(Common& common, int number, std::vector<model::Member> initial_members,
                 std::optional<backends::Identity> joins, uint64_t seed)
    : clock(common.time, std::chrono::hours(seed % 1000 + 1),
            static_cast<int64_t>(seed / 1000 % 2000) - 1000),
      disk(seed),
      common_(common),
      number_(number),
      founders_(std::move(initial_members)),
      joins_(joins),
      random_(seed + 1),
      id_(joins ? joins->member : MemberId()) {
  disk.on_sync = [this] {
    ++unreported_syncs_;
    if (in_wal_thread_) return;
    const auto most = static_cast<uint64_t>(sync_time.count());
    clock.work(base::Duration(random_.between(most / 10, most)));
  };
  disk.on_remove = [this](const std::string& path) { keep_discarded_database(path); };
}

Machine::~Machine() {
  if (up()) end(End::kPower);
}

std::unique_ptr<Machine::Process> Machine::make_process() {
  auto out = std::make_unique<Process>(*this, random_.next());
  native::NativeOptions options;
  options.data_dir = "/data";
  options.name = "m" + std::to_string(number_);
  options.peer_urls = {"http://m" + std::to_string(number_) + ":2380"};
  options.initial_members = founders_;
  options.joins = joins_;
  options.segment_bytes = 48 << 10;
  options.checkpoint_bytes = 64 << 10;
  options.file_slack_bytes = 128 << 10;
  options.min_evicted_value_bytes = 1;
  options.kept_entries = 30;
  options.append_bytes = 500;
  const uint64_t options_seed = options.seed = random_.next();
  options.injected_bug = common_.bugs.injected_bug;
  options.acknowledge_before_sync = common_.bugs.forgetful;
  options.fatal = [this](const std::string& why) { dead_ = why; };
  native::NativeParts parts{disk, digests_, clock, out->threads, out->logger, out->metrics};
  parts.connect = [this](const backends::Identity& identity, node::Inbound& inbound) {
    return common_.network.connect(*this, identity.member, inbound);
  };
  // No other machine runs during a start, so no peer could repair it.
  parts.pass_time = [](base::Duration) { return false; };
  out->log = std::make_unique<WatchedLog>(std::move(options), parts, common_.truth);
  out->log->auth_bug = common_.bugs.auth;
  store::StoreOptions with = store_options(number_);
  // A third of the processes keep few values in memory.
  if (options_seed % 3 == 0) with.value_cache_bytes = 64;
  if (common_.scarce_memory) make_memory_scarce(with);
  out->memory_budget = with.memory_budget;
  with.injected_deadlock = common_.bugs.deadlock;
  configure_leases(common_, *this, with.members);
  with.fatal = [this](const std::string& why) { dead_ = why; };
  with.members.strict = !common_.bugs.no_reconfiguration_check;
  with.members.make_id = [this](const std::vector<std::string>& urls, int64_t) {
    return native::bootstrap_member_id(urls, "", digests_);
  };
  out->store = store::make_store(std::move(with),
                                 {*out->log, clock, out->threads, out->logger, out->metrics});
  out->hub =
      std::make_unique<watch::Hub>(watch::Hub::Parts{out->store->store(), out->store->cluster(),
                                                     clock, out->random, out->metrics},
                                   hub_options(common_.bugs.progress_ahead));
  out->shown = std::make_unique<Shown>(common_.truth, *out->hub);
  out->store->set_event_sink(out->shown.get());
  return out;
}

bool Machine::start() {
  if (!passes_bootstrap_check()) return false;
  dead_.clear();
  ++life_;
  paused_until_ = common_.time.now();
  process_ = make_process();
  const absl::Status status = process_->store->start();
  const std::string error = base::error_text(status);
  common_.trace.note("start", {number_, static_cast<int64_t>(error.size())}, error);
  if (!status.ok() || !dead_.empty()) {
    const bool needs_space = disk_full_ && (error + dead_).ends_with("No space left on device");
    const bool explained = needs_space || may_die(error + dead_);
    const std::string why = error + dead_;
    end(End::kPower);
    if (explained) return false;
    const bool lacks_a_copy = absl::StrContains(why, "no other copy is whole") ||
                              absl::StrContains(why, "the repair failed");
    if (lacks_a_copy && undo_damage()) return start();
    common_.trace.crash("member cannot start: " + why);
    return false;
  }
  intact_database_.clear();
  id_ = process_->log->identity().member;
  cluster_id_ = process_->log->identity().cluster;
  common_.truth.recovered(process_->store->store());
  // Before a leader makes it give up some: it may still be at work for a while.
  common_.raft_rules.look(process_->log->raft(), life_);
  run();
  return up();
}

void Machine::end(End how) {
  common_.trace.note("end", {number_, static_cast<int64_t>(how)});
  ending_ = true;
  if (how == End::kPower) disk.crash();
  if (how == End::kKill) disk.kill();
  process_->hub->stop();
  process_->store->stop();
  process_.reset();
  if (how == End::kStop) disk.kill();
  disk.fail_sync_after(0);
  ending_ = false;
  ++life_;
  dead_.clear();
  disk_may_fail = false;
  wakes_.reset();
}

bool Machine::may_die(const std::string& why) {
  if (rotten_ && !disk_may_fail && !why.empty()) lost_ = true;
  return disk_may_fail || lost_ || removed();
}

void Machine::pause(base::Duration time) {
  common_.trace.note("pause", {number_, time.count()});
  paused_until_ = common_.time.now() + time;
  wake(paused_until_);
}

model::Store& Machine::store() {
  return process_->store->store();
}
model::Cluster& Machine::cluster() {
  return process_->store->cluster();
}
watch::Hub& Machine::hub() {
  return *process_->hub;
}
WatchedLog& Machine::log() {
  return *process_->log;
}

const std::shared_ptr<base::MemoryBudget>& Machine::memory_budget() const {
  return process_->memory_budget;
}

void Machine::arrive(Act act, Act lost) {
  if (!up()) {
    if (lost) std::move(lost)();
    return;
  }
  if (common_.time.now() < paused_until_) {
    common_.time.at(paused_until_,
                    [this, life = life_, act = std::move(act), lost = std::move(lost)]() mutable {
                      if (life == life_) return arrive(std::move(act), std::move(lost));
                      if (lost) std::move(lost)();
                    });
    return;
  }
  std::move(act)();
  run();
}

void Machine::send(base::Duration latency, Act act) {
  if (ending_) return;
  const base::Duration leaves = clock.moment();
  if (leaves == common_.time.now()) return common_.time.after(latency, std::move(act));
  common_.time.at(leaves, [this, life = life_, latency, act = std::move(act)]() mutable {
    if (life == life_) common_.time.after(latency, std::move(act));
  });
}

// Whatever is to be done now, unless the process is paused or still at work.
void Machine::run() {
  if (!up()) return;
  const base::Duration now = common_.time.now();
  const base::Duration free = std::max(clock.moment(), paused_until_);
  if (free > now) return wake(free);
  const base::Duration next = do_all();
  if (dead_.empty()) common_.raft_rules.compare_members(log().raft(), store(), cluster());
  if (dead_.empty()) return wake(std::max(next, clock.moment()));
  common_.trace.note("dies", {number_}, dead_);
  if (!may_die(dead_)) common_.trace.crash("member " + std::to_string(number_) + ": " + dead_);
  end(End::kPower);
}

void Machine::promises(const core::Message& message) {
  const bool reported = unreported_syncs_ == 0 && !in_wal_thread_;
  if (!ending_) common_.raft_rules.sent(log().raft(), message, reported);
}

// Time passes between a write and its sync, while the rest of the process goes on. Returns whether
// the next step may follow at once.
bool Machine::step_wal() {
  if (clock.moment() < std::max(wal_busy_until_, wal_stalled_until)) return false;
  in_wal_thread_ = true;
  const uint64_t syncs = unreported_syncs_;
  // A step that finds nothing to do asks for no next one.
  const bool worked = process_->threads.step("wal") && process_->threads.next_due(is_wal);
  const bool synced = unreported_syncs_ != syncs;
  in_wal_thread_ = false;
  const auto most = static_cast<uint64_t>((sync_time + wal_delay).count());
  if (worked && !synced)
    wal_busy_until_ = clock.moment() + base::Duration(random_.between(most / 10, most));
  return worked && synced;
}

// The disk decides when the WAL's worker takes a step, so only step_wal() runs that one.
bool Machine::is_blocked(const std::string& worker) const {
  if (worker == "wal") return !in_wal_thread_;
  return worker == "apply" && !ending_ && clock.moment() < apply_stalled_until;
}

// One thread is blocked, and nothing arrives meanwhile.
void Machine::sleep(base::Duration time) {
  clock.work(time);
  slept_ += time;
  if (slept_ < std::chrono::minutes(3)) return;  // longer than any wait with a limit
  std::cout << "a thread of member " << number_ << " waits for ever\n" << std::flush;
  if (common_.bugs.on_deadlock != nullptr) common_.bugs.on_deadlock();
  std::abort();
}

// Their syncs are not the WAL's, of which Raft has yet to hear.
void Machine::step_others() {
  const uint64_t syncs = unreported_syncs_;
  process_->threads.step_if([](const std::string& name) { return name != "log"; });
  unreported_syncs_ = syncs;
}

// In simulated time. It is the present if a worker can take a step now.
base::Duration Machine::next_due(std::optional<base::MonotonicTime> hub) const {
  base::Duration next = clock.moment() + std::chrono::seconds(1);
  const auto consider = [&](std::optional<base::MonotonicTime> due, base::Duration not_before) {
    if (!due) return;
    const base::Duration at = *due <= clock.now() ? clock.moment() : clock.when(*due);
    next = std::min(next, std::max(at, not_before));
  };
  const tests::ManualThreads& threads = process_->threads;
  consider(hub, {});
  consider(threads.next_due(is_wal), std::max(wal_busy_until_, wal_stalled_until));
  consider(threads.next_due([](const std::string& name) { return name == "apply"; }),
           apply_stalled_until);
  consider(
      threads.next_due([](const std::string& name) { return name != "wal" && name != "apply"; }),
      {});
  return next;
}

// Returns when there is something to do again though nothing has come.
base::Duration Machine::do_all() {
  slept_ = {};
  for (int round = 0; round < 10'000; ++round) {
    while (step_wal()) {
    }
    if (process_->threads.step("log")) unreported_syncs_ = 0;
    step_others();
    const std::optional<base::MonotonicTime> hub = process_->hub->step();
    if (!dead_.empty()) return {};
    common_.raft_rules.look(process_->log->raft(), life_);
    const base::Duration next = next_due(hub);
    if (next > clock.moment()) return next;
  }
  common_.trace.fault("member " + std::to_string(number_) + " comes to no rest");
  return common_.time.now() + std::chrono::seconds(1);
}

void Machine::wake(base::Duration time) {
  if (wakes_ && *wakes_ <= time) return;
  wakes_ = time;
  common_.time.at(time, [this, time, life = life_] {
    if (life != life_ || wakes_ != time) return;
    wakes_.reset();
    run();
  });
}

}  // namespace keelson::sim
