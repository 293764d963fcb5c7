#include "backends/state/store/replicated_store.h"

#include <algorithm>
#include <utility>

#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/metrics/computed_metrics.h"

namespace keelson::store {

ReplicatedStore::ReplicatedStore(StoreOptions options, const StoreParts& parts)
    : common_(std::move(options), parts),
      proposals_(common_),
      auth_(common_, proposals_.proposer()),
      space_(common_, proposals_.proposer()),
      values_(common_, proposals_.proposer()),
      compaction_timer_(common_.options.retention, common_.leaderless, parts.clock, parts.logger,
                        proposals_.proposer()),
      reads_(common_, [this] { loop_.wake(); }),
      membership_(common_, reads_, proposals_.proposer()),
      leases_(common_, reads_, proposals_.proposer(),
              auth_.as_root(proposals_.proposer_as_leader())),
      introduction_(common_, auth_, proposals_.proposer()),
      removal_(common_, space_, [this] { loop_.wake(); }),
      hashes_(common_, removal_, [this] { loop_.wake(); }),
      snapshots_(common_, removal_),
      applier_(common_, {proposals_, reads_, leases_, introduction_, removal_, hashes_, space_,
                         compaction_timer_, auth_, values_}),
      loop_(common_, applier_),
      ear_(common_, proposals_, removal_, loop_) {
  register_figures(common_, proposals_, *this, *this);
}

ReplicatedStore::~ReplicatedStore() {
  stop();
}

absl::Status ReplicatedStore::start() {
  absl::Status recovered = common_.parts.log.start(ear_);
  if (recovered.ok()) recovered = loop_.recovery_error();
  if (!recovered.ok()) {
    common_.stopped = true;
    common_.parts.log.stop();
    return recovered;
  }
  const auto [cluster, member] = common_.parts.log.identity();
  common_.cluster = cluster.value();
  common_.member = member.value();
  proposals_.begin_ids(member);
  hashes_.start();
  loop_.start();
  return absl::OkStatus();
}

void ReplicatedStore::stop() {
  if (common_.stopped.exchange(true)) return;
  common_.parts.log.stop();
  loop_.stop();
  removal_.stop();
  snapshots_.stop();
  reads_.stop();
  hashes_.stop();
  // No thread of the store runs any more: whatever is still open is answered.
  proposals_.end_all();
  removal_.end_all(model::Error::kStopped);
  reads_.end_all();
  {
    const HasTurn nobody_else_runs;
    leases_.try_again();
  }
  introduction_.stop();
}

void ReplicatedStore::propose(model::Command command, ReplyDone done) {
  if (common_.stopped) return std::move(done)(model::Reply::failed(model::Error::kStopped));
  if (const auto* txn = std::get_if<model::TxnRequest>(&command.body)) {
    if (engine::Engine::read_only(*txn)) return reads_.txn(std::move(command), std::move(done));
  }
  if (common_.leaderless && std::holds_alternative<model::MembershipChange>(command.body)) {
    return std::move(done)(model::Reply::failed(model::Error::kNotCapable));
  }
  // Apply does not check a revoke while writes are unchecked
  // (backends/contract/formats/auth_rows.h).
  const auto* revoke = std::get_if<model::LeaseRevokeRequest>(&command.body);
  if (revoke != nullptr && common_.unchecked_writes) {
    const model::Error denied = check_lease(command.caller, model::Access::kWrite, revoke->id);
    if (denied != model::Error::kNone) return std::move(done)(model::Reply::failed(denied));
  }
  if (common_.options.gate) {
    const absl::Status admitted = refusal_of(command, common_.options.gate);
    if (!admitted.ok()) {
      model::Reply refused = model::Reply::failed(model::Error::kPluginFails);
      refused.error_text = std::string(admitted.message());
      return std::move(done)(std::move(refused));
    }
  }
  if (!space_.admits(command)) return space_.refuse(std::move(done));
  if (auto* grant = std::get_if<model::LeaseGrantRequest>(&command.body)) {
    while (grant->id == 0) {
      grant->id = static_cast<LeaseId>(proposals_.next_request_id() & ((1ull << 63) - 1));
    }
    // In the log as it is granted, so that a start with another --election-timeout finds the same.
    if (!common_.leaderless) {
      grant->ttl = std::max(grant->ttl, common_.options.min_lease_ttl_seconds);
    }
  }
  submit(std::move(command), std::move(done));
}

void ReplicatedStore::submit(model::Command command, ReplyDone done) {
  if (!common_.slot.read()->touches_evicted(command)) [[likely]]
    return proposals_.submit(std::move(command), std::move(done));
  reads_.preload(std::move(command),
                 [this, done = std::move(done)](model::Command loaded, model::Error error) mutable {
                   if (error != model::Error::kNone)
                     return std::move(done)(model::Reply::failed(error));
                   proposals_.submit(std::move(loaded), std::move(done));
                 });
}

std::shared_ptr<const model::AuthRules> ReplicatedStore::auth_rules() {
  return common_.slot.read()->auth_rules();
}
model::Error ReplicatedStore::check_lease(const model::Caller& caller, model::Access access,
                                          LeaseId id) {
  return authorize(common_, *common_.slot.read(), &caller, access, id);
}

void ReplicatedStore::range(const model::RangeRequest& request, ReplyDone done) {
  reads_.range(request, std::move(done));
}
void ReplicatedStore::range_from_disk(const model::RangeRequest& request, ReplyDone done) {
  reads_.range_from_disk(request, std::move(done));
}
model::Store::Wait ReplicatedStore::range_now(const model::RangeRequest& request,
                                              model::Reply& reply) {
  return reads_.range_now(request, reply);
}
void ReplicatedStore::range_stream(const model::RangeRequest& request,
                                   base::Done<CursorReply> done) {
  reads_.range_stream(request, std::move(done));
}
void ReplicatedStore::read_barrier(base::Done<model::Error> done) {
  reads_.barrier(std::move(done));
}
void ReplicatedStore::lease_keep_alive(LeaseId id, base::Done<model::LeaseReply> done) {
  leases_.keep_alive(id, std::move(done));
}
void ReplicatedStore::lease_time_to_live(LeaseId id, bool keys,
                                         base::Done<model::LeaseReply> done) {
  leases_.time_to_live(id, keys, std::move(done));
}
void ReplicatedStore::hash(base::Done<model::HashReply> done) {
  hashes_.hash(std::move(done));
}
void ReplicatedStore::hash_kv(Revision revision, base::Done<model::HashReply> done) {
  hashes_.hash_kv(revision, std::move(done));
}
void ReplicatedStore::snapshot(std::shared_ptr<model::SnapshotReceiver> receiver) {
  snapshots_.give(std::move(receiver));
}

std::vector<LeaseId> ReplicatedStore::leases() {
  return common_.slot.read()->lease_ids();
}
model::HistoryChunk ReplicatedStore::history(const model::HistoryRequest& request) {
  return common_.slot.share()->history(request);
}
model::RecordRef ReplicatedStore::load_value(const model::Record& evicted) {
  return common_.slot.share()->load_value(evicted);
}
Revision ReplicatedStore::published_revision() {
  return common_.slot.read()->revision();
}
Revision ReplicatedStore::compacted_revision() {
  return common_.slot.read()->compact_revision();
}
std::string ReplicatedStore::cluster_version() {
  return common_.slot.read()->cluster_version();
}
model::Downgrade ReplicatedStore::downgrade() {
  return common_.slot.read()->downgrade();
}
std::vector<model::Member> ReplicatedStore::members() {
  return common_.leaderless ? common_.database->live_members() : common_.slot.read()->members();
}

model::StoreStatus ReplicatedStore::status() {
  const backends::LogStatus log = common_.parts.log.status();
  model::StoreStatus status;
  EngineSlot::Reading engine = common_.slot.read();
  status.revision = engine->revision();
  status.compact_revision = engine->compact_revision();
  status.term = log.term;
  status.committed = log.committed;
  status.applied = engine->applied_index();
  const LeaderState leader = common_.log_state.leader();
  status.leader = leader.leader;
  status.is_learner = common_.learner;
  status.fresh = leader.has_leader() && !common_.stopped;
  status.leader_lost = !leader.has_leader() && leader.lost;
  status.stuck = proposals_.stuck();
  // What the quota counts. An empty store has the size of etcd's, for etcdctl divides by it.
  constexpr int64_t kEmptyFile = 16 << 10;
  status.db_size = status.db_size_in_use = std::max(kEmptyFile, engine->live_row_bytes());
  status.keys = engine->live_keys();
  status.pending_proposals = static_cast<int64_t>(proposals_.waiting());
  if (log.disk_full) status.errors.emplace_back("keelson: the disk is full");
  status.invalid_auth_token = common_.options.invalid_auth_token;
  if (status.invalid_auth_token && common_.auth_required)
    status.errors.emplace_back(model::kInvalidAuthTokenFault);
  status.alarms = engine->alarms();
  status.storage_version = engine->storage_version();
  return status;
}

std::unique_ptr<RunningStore> make_store(StoreOptions options, StoreParts parts) {
  return std::make_unique<ReplicatedStore>(std::move(options), parts);
}

}  // namespace keelson::store
