// The engine in motion: proposals go into the Log, what comes back committed is applied in batches,
// published, told to the event sink and answered. This class only joins the parts and gives them
// the faces that others know:
//
//   request    Reads, Leases, Hashes, Snapshots, or Proposals and with them into the log; those
//              that change the members by way of Membership
//   log        LogEar, whose work the ApplyLoop does in the log's order
//   time       the Applier, which moves the parts between its batches
//
// Threads: callers' (io threads), the Log's, the apply thread, two workers (hashes; ranges whose
// barrier had to wait), readers of evicted values, and one for each snapshot that a client reads.
// Each part's header says which of them may call what.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/state/store/apply/applier.h"
#include "backends/state/store/apply/apply_loop.h"
#include "backends/state/store/apply/log_listener.h"
#include "backends/state/store/auth/auth_guard.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/compaction_timer.h"
#include "backends/state/store/compaction/removal.h"
#include "backends/state/store/lease/leases.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/membership/member_publisher.h"
#include "backends/state/store/membership/membership.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/snapshot/hashes.h"
#include "backends/state/store/snapshot/snapshots.h"
#include "backends/state/store/values/eviction.h"
#include "backends/state/store/write/proposals.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class ReplicatedStore final : public RunningStore, private model::Store, private model::Cluster {
 public:
  ReplicatedStore(StoreOptions options, const StoreParts& parts);
  ~ReplicatedStore() override;

  model::Store& store() override { return *this; }
  model::Cluster& cluster() override { return *this; }
  backends::StateReader& state_reader() override { return snapshots_; }
  void set_event_sink(model::EventSink* sink) override { common_.sink = sink; }
  absl::Status start() override;
  bool wait_ready(base::Duration timeout) override { return introduction_.wait(timeout); }
  base::Duration step() override { return loop_.step(); }
  void stop() override;

 private:
  using ReplyDone = base::Done<model::Reply>;

  // model::Store
  bool auth_required() const override { return common_.auth_required; }
  uint64_t auth_revision() const override { return common_.auth_revision; }
  std::shared_ptr<const model::AuthRules> auth_rules() override;
  model::Error check_lease(const model::Caller& caller, model::Access access, LeaseId id) override;
  void range(const model::RangeRequest& request, ReplyDone done) override;
  Wait range_now(const model::RangeRequest& request, model::Reply& reply) override;
  void range_from_disk(const model::RangeRequest& request, ReplyDone done) override;
  void range_stream(const model::RangeRequest& request, base::Done<CursorReply> done) override;
  void read_barrier(base::Done<model::Error> done) override;
  void propose(model::Command command, ReplyDone done) override;
  void lease_keep_alive(LeaseId id, base::Done<model::LeaseReply> done) override;
  void lease_time_to_live(LeaseId id, bool keys, base::Done<model::LeaseReply> done) override;
  std::vector<LeaseId> leases() override;
  model::HistoryChunk history(const model::HistoryRequest& request) override;
  model::RecordRef load_value(const model::Record& evicted) override;
  Revision published_revision() override;
  Revision compacted_revision() override;
  model::StoreStatus status() override;
  void hash(base::Done<model::HashReply> done) override;
  void hash_kv(Revision revision, base::Done<model::HashReply> done) override;
  void defragment(base::Done<model::Error> done) override;
  void snapshot(std::shared_ptr<model::SnapshotReceiver> receiver) override;

  void submit(model::Command command, ReplyDone done);

  // model::Cluster
  ClusterId cluster_id() const override { return ClusterId(common_.cluster); }
  MemberId local_id() const override { return common_.self(); }
  std::vector<model::Member> members() override;
  std::string cluster_version() override;
  model::Downgrade downgrade() override;
  bool is_learner() const override { return common_.learner; }
  void change_members(model::MembershipChange change,
                      base::Done<model::MembersReply> done) override {
    membership_.change(std::move(change), std::move(done));
  }
  void move_leadership(MemberId to, base::Done<model::Error> done) override {
    membership_.move_leadership(to, std::move(done));
  }

  // In the order in which they need each other.
  Common common_;
  Proposals proposals_;
  AuthGuard auth_;
  SpaceWatch space_;
  ValueWatch values_;
  CompactionTimer compaction_timer_;
  Reads reads_;
  Membership membership_;
  Leases leases_;
  Introduction introduction_;
  Removal removal_;
  Hashes hashes_;
  Snapshots snapshots_;
  Applier applier_;
  ApplyLoop loop_;
  LogEar ear_;
};

}  // namespace keelson::store
