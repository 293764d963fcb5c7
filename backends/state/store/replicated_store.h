// The store: it drives the engine, a deterministic state machine, from a Log. Start reading here.
// This class only connects the components, and implements model::Store and model::Cluster on them.
//
// A write:
//   1. On an I/O thread, Writes admits it (write/writes.h). Proposals keeps its callback and
//      appends it to the log (write/proposals.h).
//   2. The log orders it and makes it durable (backends/contract/log.h). On Raft, a follower's log
//      forwards it to the leader; the store does not know.
//   3. Every member's log delivers the entry to its StoreListener (apply/log_listener.h), which
//      hands it to the ApplyLoop (apply/apply_loop.h).
//   4. The Applier applies it and publishes the new state to readers (apply/applier.h). The member
//      that proposed it responds.
//
// A read does not enter the log. Reads (read/reads.h) waits until this member has published every
// acknowledged write (read/barriers.h), and evaluates it on the engine (apply/engine_slot.h).
//
// Rules for all components:
//   - Each names its dependencies in its constructor. Shared state has one owner: LocalMember,
//     LogState, EngineSlot or Authorizer. A const reference to one cannot change replicated state.
//   - A method is thread-safe, or needs the apply lock (apply/apply_lock.h), unless its header says
//     otherwise. docs/threads.md lists the threads.
//   - No mutex is held during a call of the log or of a client's callback. The apply lock may be.
//
// A checkpoint is the whole state as rows. A snapshot is a checkpoint in transit: from the leader,
// to be installed here, or to a client.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/state/store/apply/applier.h"
#include "backends/state/store/apply/apply_loop.h"
#include "backends/state/store/apply/log_listener.h"
#include "backends/state/store/apply/watchdog.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/membership/membership.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/snapshot/snapshots.h"
#include "backends/state/store/write/writes.h"

namespace keelson::store {

class ReplicatedStore final : public RunningStore, private model::Store, private model::Cluster {
 public:
  ReplicatedStore(StoreOptions options, const StoreDependencies& deps);
  ~ReplicatedStore() override { stop(); }

  model::Store& store() override { return *this; }
  model::Cluster& cluster() override { return *this; }
  backends::StateReader& state_reader() override { return snapshots_; }
  void set_event_sink(model::EventSink* sink) override { applier_.set_event_sink(sink); }
  absl::Status start() override;
  bool wait_ready(base::Duration timeout) override { return publisher_.wait_ready(timeout); }
  void set_differs_from_quorum(bool differs) override { differs_from_quorum_ = differs; }
  void stop() override;

 private:
  int64_t db_size_quota(int64_t db_size, const backends::LogStatus& log,
                        const engine::Engine& engine) const;

  using ReplyDone = base::Done<model::Reply>;
  using LeaseDone = base::Done<model::LeaseReply>;

  // model::Store
  bool auth_required() const override { return authorizer_.required(); }
  bool differs_from_quorum() const override { return differs_from_quorum_; }
  uint64_t auth_revision() const override { return authorizer_.revision(); }
  std::shared_ptr<const model::AuthRules> auth_rules() override {
    return slot_.read()->auth_rules();
  }
  model::Error check_lease(const model::Caller& caller, model::Access access, LeaseId id) override {
    return authorizer_.check(*slot_.read(), &caller, access, id);
  }
  void range(const model::RangeRequest& request, ReplyDone done) override {
    reads_.range(request, std::move(done));
  }
  Wait range_now(const model::RangeRequest& request, model::Reply& reply) override {
    return reads_.range_now(request, reply);
  }
  void range_from_disk(const model::RangeRequest& request, ReplyDone done) override {
    reads_.range_from_disk(request, std::move(done));
  }
  int64_t count_keys(model::KeyRange range) override { return slot_.read()->live_keys(range); }
  void range_stream(const model::RangeRequest& request, base::Done<CursorReply> done) override {
    reads_.range_stream(request, std::move(done));
  }
  void read_barrier(base::Done<model::Error> done) override { barriers_.wait(std::move(done)); }
  void propose(model::Command command, ReplyDone done) override;
  void lease_keep_alive(LeaseId id, LeaseDone done) override {
    leases_.keep_alive(id, std::move(done));
  }
  void lease_time_to_live(LeaseId id, bool keys, LeaseDone done) override {
    leases_.time_to_live(id, keys, std::move(done));
  }
  std::vector<LeaseId> leases() override { return slot_.read()->lease_ids(); }
  model::HistoryChunk history(const model::HistoryRequest& request) override {
    return slot_.share()->history(request);
  }
  model::HistoryChunk history_now(const model::HistoryRequest& request) override {
    return slot_.share()->history(request, engine::Evicted::kIfCached);
  }
  void history_from_disk(const model::HistoryRequest& request,
                         base::Done<model::HistoryChunk> done) override {
    reads_.history_from_disk(request, std::move(done));
  }
  model::DeletedKey first_deleted(model::KeyRange range) override {
    return slot_.share()->first_deleted(range);
  }
  model::RecordRef load_value(const model::Record& evicted) override {
    return slot_.share()->load_value(evicted);
  }
  Revision published_revision() override { return slot_.read()->revision(); }
  Revision compacted_revision() override { return slot_.read()->compact_revision(); }
  Term term() override { return log_.status().term; }
  model::StoreStatus status() override;
  void hash(base::Done<model::HashReply> done) override { hashes_.hash(std::move(done)); }
  void hash_kv(Revision revision, base::Done<model::HashReply> done) override {
    hashes_.hash_kv(revision, std::move(done));
  }
  void defragment(base::Done<model::Error> done) override;
  void snapshot(std::shared_ptr<model::SnapshotReceiver> receiver) override {
    snapshots_.send(std::move(receiver));
  }

  // model::Cluster
  ClusterId cluster_id() const override { return member_.cluster_id(); }
  MemberId local_id() const override { return member_.id(); }
  std::vector<model::Member> members() override { return member_.members(*slot_.read()); }
  std::string cluster_version() override { return slot_.read()->cluster_version(); }
  model::Downgrade downgrade() override { return slot_.read()->downgrade(); }
  bool is_learner() const override { return applier_.is_learner(); }
  void change_members(model::MembershipChange change,
                      base::Done<model::MembersReply> done) override {
    membership_.change(std::move(change), std::move(done));
  }
  void move_leadership(MemberId to, base::Done<model::Error> done) override {
    membership_.move_leadership(to, std::move(done));
  }

  const StoreOptions options_;
  StoreMetrics metrics_;
  const Environment env_;
  backends::Log& log_;
  const WakeApplier wake_ = [this] { loop_.wake(); };
  // Each depends only on those above it, and through wake_ on the loop.
  LocalMember member_;
  LogState log_state_;
  UnreadableValues unreadable_;
  EngineSlot slot_;
  ApplyProgress progress_;
  Authorizer authorizer_;
  Proposals proposals_;
  Barriers barriers_;
  Reads reads_;
  Quota quota_;
  Writes writes_;
  Leases leases_;
  Membership membership_;
  AuthGuard auth_;
  MemberPublisher publisher_;
  Eviction eviction_;
  CompactionTimer compaction_timer_;
  RemovalGate gate_;
  Removal removal_;
  Hashes hashes_;
  Snapshots snapshots_;
  Applier applier_;
  ApplyLoop loop_;
  Watchdog watchdog_;
  StoreListener listener_;
  std::atomic<bool> differs_from_quorum_{false};
};

}  // namespace keelson::store
