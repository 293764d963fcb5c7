#include "backends/state/store/replicated_store.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/seconds.h"
#include "api/model/disk_faults.h"
#include "backends/state/store/metrics/computed_metrics.h"
#include "backends/state/store/values/make_engine.h"

namespace keelson::store {

ReplicatedStore::ReplicatedStore(StoreOptions options, const StoreDependencies& deps)
    : options_(std::move(options)),
      metrics_(deps.metrics),
      env_{options_, deps.clock, deps.threads, deps.logger, deps.metrics, metrics_},
      log_(deps.log),
      member_(log_),
      log_state_(options_.election_timeout),
      unreadable_(deps.clock, deps.logger, log_.storage()),
      slot_(make_engine(options_, log_, unreadable_)),
      authorizer_(options_.simple_tokens, log_state_),
      proposals_(env_, log_, member_),
      barriers_(env_, {log_, member_, log_state_, slot_}),
      reads_(env_, {log_, member_, slot_, authorizer_, barriers_, wake_}),
      quota_(env_, {log_, member_, log_state_, slot_, proposals_}),
      writes_(env_, {member_, slot_, authorizer_, quota_, reads_, proposals_}),
      leases_(env_, {log_, member_, log_state_, slot_, authorizer_, barriers_, proposals_}),
      membership_(env_, {log_, member_, log_state_, slot_, authorizer_, barriers_, proposals_}),
      auth_(env_, {member_, log_state_, slot_, authorizer_, proposals_}),
      publisher_(env_, {log_.shared_database(), member_, log_state_, slot_, auth_, proposals_}),
      eviction_(env_, {member_, log_state_, slot_, unreadable_, proposals_}),
      compaction_timer_(env_, member_.leaderless(), proposals_),
      gate_(env_, {member_, slot_, wake_}),
      removal_(env_, {member_, slot_, gate_, quota_, wake_}),
      hashes_(env_, {slot_, gate_, wake_}),
      snapshots_(env_, {member_, slot_, gate_, log_.storage()}),
      applier_(env_, {log_, member_, log_state_, slot_, progress_, proposals_, barriers_, leases_,
                      publisher_, removal_, hashes_, quota_, compaction_timer_, auth_, eviction_}),
      loop_(env_, slot_, applier_),
      watchdog_(env_, {log_, log_state_, progress_, loop_, proposals_, barriers_, leases_}),
      listener_(env_, {member_, log_state_, slot_, proposals_, gate_, loop_,
                       [this] { return make_engine(options_, log_, unreadable_); }}) {
  register_computed_metrics(env_, {log_, log_state_, slot_, *this, *this});
}

absl::Status ReplicatedStore::start() {
  absl::Status status = log_.start(listener_);
  if (status.ok()) {
    member_.set_identity(log_.identity());
    proposals_.start();
    hashes_.start();
    status = loop_.start();
  }
  status.ok() ? watchdog_.start() : stop();
  return status;
}

// First the sources of work end, then the threads, and then the requests that still wait.
void ReplicatedStore::stop() {
  if (!member_.stop()) return;
  watchdog_.stop();
  log_.stop();
  loop_.stop();
  snapshots_.stop();
  barriers_.stop();
  reads_.stop();
  hashes_.stop();
  proposals_.stop();
  removal_.stop();
  leases_.retry_all();
  publisher_.stop();
}

void ReplicatedStore::propose(model::Command command, ReplyDone done) {
  if (member_.stopped()) return std::move(done)(model::Reply::failed(model::Error::kStopped));
  const auto* txn = std::get_if<model::TxnRequest>(&command.body);
  if (txn != nullptr && engine::Engine::read_only(*txn))
    return reads_.txn(std::move(command), std::move(done));
  writes_.submit(std::move(command), std::move(done));
}

// Removal needs no defragmentation, but a client that compacts and then defragments expects the
// space to be free when it gets the response.
void ReplicatedStore::defragment(base::Done<model::Error> done) {
  // Enough for ten million rows. An open snapshot may delay the removal for longer.
  static constexpr base::Duration kRemovalTimeout = std::chrono::minutes(1);
  metrics_.defrag_inflight.add(1);
  auto finish = [this, begun = env_.clock.now(),
                 done = std::move(done)](model::Error error) mutable {
    metrics_.defrag_inflight.add(-1);
    metrics_.defrag_seconds.observe(base::seconds(env_.clock.now() - begun));
    std::move(done)(error);
  };
  auto reclaim = [this, finish = std::move(finish)](model::Error error) mutable {
    if (error != model::Error::kNone) return finish(error);
    log_.storage().reclaim(std::move(finish));
  };
  // The barrier includes compactions that other members have acknowledged. If it fails, the local
  // ones are still worth the work.
  barriers_.wait([this, reclaim = std::move(reclaim)](model::Error) mutable {
    removal_.wait_until_removed(kRemovalTimeout, std::move(reclaim));
  });
}

// etcd's alerts compare it with the size. Where no end is known, it is too large for them to fire.
int64_t ReplicatedStore::db_size_quota(int64_t db_size, const backends::LogStatus& log,
                                       const engine::Engine& engine) const {
  constexpr int64_t kUnknown = int64_t{1} << 50;
  if (options_.quota_bytes != 0) return options_.quota_bytes;
  int64_t room = log.disk_room.value_or(kUnknown);
  const int64_t memory_room = options_.memory_limit_bytes - engine.required_bytes();
  // Values that can be evicted take next to nothing of the memory limit.
  if (options_.memory_limit_bytes != 0 && (engine.values() == nullptr || memory_room <= 0))
    room = std::min(room, memory_room);
  return db_size + std::clamp<int64_t>(room, 0, kUnknown - db_size);
}

model::StoreStatus ReplicatedStore::status() {
  const backends::LogStatus log = log_.status();
  model::StoreStatus status;
  const EngineSlot::Reading engine = slot_.read();
  status.revision = engine->revision();
  status.compact_revision = engine->compact_revision();
  status.term = log.term;
  status.committed = log.committed;
  status.applied = engine->applied_index();
  const LeaderState leader = log_state_.leader();
  status.leader = leader.leader;
  status.is_learner = applier_.is_learner();
  status.fresh = leader.has_leader() && !member_.stopped();
  status.leader_lost = !leader.has_leader() && leader.lost;
  status.stuck = proposals_.stuck() || progress_.stuck();
  // An empty store reports the size of etcd's empty file, because etcdctl divides by it.
  constexpr int64_t kEmptyFile = 16 << 10;
  status.db_size_in_use = std::max(kEmptyFile, engine->live_row_bytes());
  status.db_size = std::max(status.db_size_in_use, member_.leaderless() ? 0 : log.db_size);
  status.db_size_quota = db_size_quota(status.db_size, log, *engine);
  status.keys = engine->live_keys();
  status.pending_proposals = static_cast<int64_t>(proposals_.pending());
  status.repairing = log_.storage().damage() == backends::Damage::kRepairing;
  if (status.repairing) status.errors.emplace_back(model::kRepairingFault);
  if (differs_from_quorum_)
    status.errors.emplace_back(model::text_of(model::Error::kDiffersFromQuorum));
  if (log.disk_full) status.errors.emplace_back(model::kDiskFullFault);
  if (log.disk_stalled) status.errors.emplace_back(model::kDiskStalledFault);
  status.invalid_auth_token = options_.invalid_auth_token;
  if (status.invalid_auth_token && authorizer_.required())
    status.errors.emplace_back(model::kInvalidAuthTokenFault);
  status.alarms = engine->alarms();
  status.storage_version = engine->storage_version();
  return status;
}

std::unique_ptr<RunningStore> make_store(StoreOptions options, const StoreDependencies& deps) {
  return std::make_unique<ReplicatedStore>(std::move(options), deps);
}

}  // namespace keelson::store
