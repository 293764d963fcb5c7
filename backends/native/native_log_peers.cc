// NativeLog's dealings with peers: the peer set, snapshots and leadership transfer.

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/native_log.h"
#include "backends/native/repair/known_peers.h"
#include "backends/native/replication/sent_snapshot.h"
#include "backends/native/startup/voter_check.h"

namespace keelson::native {

namespace {
// As in etcd: how long a removed member keeps running so that its peers learn of the commit.
constexpr base::Duration kRemovalGracePeriod = std::chrono::seconds(1);
}  // namespace

absl::Status NativeLog::connect() {
  receiver_.set_has_state(true);
  if (parts_.connect && network_ == nullptr) network_ = parts_.connect(identity(), receiver_);
  if (network_ == nullptr && (metadata_.joined || members_.roster().members.size() > 1)) {
    return absl::FailedPreconditionError(
        "the cluster has other members, but the peer transport is not running: check "
        "--listen-peer-urls and earlier log messages");
  }
  update_all_peers();
  return absl::OkStatus();
}

void NativeLog::update_peer(MemberId member) {
  if (network_ == nullptr || member == metadata_.member) return;
  const auto found = members_.roster().members.find(member);
  if (found == members_.roster().members.end()) return network_->remove_member(member);
  network_->set_member(member, found->second.peer_urls);
}

void NativeLog::update_all_peers() {
  for (const auto& [id, member] : members_.roster().members) update_peer(id);
  for (MemberId id : members_.roster().removed) update_peer(id);
  remember_peers();
}

// After a failure, the next change or start tries again.
void NativeLog::remember_peers() {
  const absl::Status status =
      save_peers(parts_.files, directory_, repair_sources(members_.roster(), metadata_.member));
  if (status.ok()) return;
  KEELSON_LOG(parts_.logger, kWarn, "failed to save the peers' URLs for a repair",
              {"error", base::error_text(status)});
}

// Withheld entries are read back from the WAL, so Raft need not keep them.
Index NativeLog::applied() {
  return Index((paused() ? commit_ : applied_).load(std::memory_order_relaxed));
}

void NativeLog::on_snapshot_needed(core::Message message) {
  KEELSON_CHECK(network_ != nullptr, "a member with peers has a network");
  const MemberId to = message.to;
  std::shared_ptr<const backends::CheckpointSource> source;
  if (catch_up_->may_send_snapshot()) source = listener_->checkpoint();
  if (source == nullptr || source->index() < node_->raft().log().before().index) {
    return node_->report_snapshot(to, Index());  // Raft asks again
  }
  KEELSON_LOG(parts_.logger, kInfo, "sending a snapshot to a member",
              {"to", base::hex_id(to.value())}, {"index", source->index().value()});
  node::OutgoingSnapshot snapshot =
      sent_snapshot(std::move(message), std::move(source), parts_.logger);
  catch_up_->begin(snapshot);
  network_->send_snapshot(std::move(snapshot));
}

void NativeLog::transfer(MemberId to, base::Done<model::Error> done) {
  node_->transfer_leadership(to, [done = std::move(done)](node::TransferResult result) mutable {
    std::move(done)(result == node::TransferResult::kDone        ? model::Error::kNone
                    : result == node::TransferResult::kNotLeader ? model::Error::kNotLeader
                    : result == node::TransferResult::kNotVoter ? model::Error::kBadLeaderTransferee
                                                                : model::Error::kTimeout);
  });
}

void NativeLog::step_down(base::Done<model::Error> done) {
  inbox_.run([this, done = std::move(done)]() mutable {
    stepping_down_.push_back(std::move(done));
    const MemberId next = electable_successor();
    transfer(next == MemberId() ? metadata_.member : next,
             [this](model::Error error) { finish_step_down(error); });
  });
}

// The most up-to-date connected voter, or 0 if too few voters are connected to elect one.
MemberId NativeLog::electable_successor() const {
  const core::Raft& raft = node_->raft();
  std::tuple<bool, Index, MemberId> best;
  size_t votes = raft.members().is_voter(metadata_.member) ? 1 : 0;
  for (MemberId id : raft.members().voters()) {
    if (id == metadata_.member || network_ == nullptr || !network_->active_since(id)) continue;
    ++votes;
    const core::Progress* peer = raft.progress(id);  // null once this member no longer leads
    best = std::max(best, peer != nullptr ? std::tuple(peer->recently_active(), peer->match(), id)
                                          : std::tuple(false, Index(), id));
  }
  return votes >= raft.members().quorum() ? std::get<MemberId>(best) : MemberId();
}

void NativeLog::finish_step_down(model::Error error) {
  for (auto& done : std::exchange(stepping_down_, {})) std::move(done)(error);
}

// A leader sends heartbeats on every tick. As in etcd, they are late after two intervals.
void NativeLog::report_late_heartbeat() {
  const size_t members = members_.roster().members.size();
  const bool leads_others = members > 1 && node_->raft().role() == core::Role::kLeader;
  const auto previous =
      std::exchange(heartbeat_due_, leads_others ? node_->next_wakeup() : std::nullopt);
  if (!previous || !heartbeat_due_) return;
  const base::Duration gap = *heartbeat_due_ - *previous, expected = 2 * options_.heartbeat;
  if (gap <= expected) return;
  metrics_.late_heartbeats.add(members - 1);
  KEELSON_LOG(parts_.logger, kWarn,
              "leader failed to send out heartbeat on time; took too long, leader is overloaded "
              "likely from slow disk",
              {"heartbeat-interval", options_.heartbeat}, {"expected-duration", expected},
              {"exceeded-duration", gap - expected});
}

void NativeLog::check_deadlines() {
  report_late_heartbeat();
  // When a whole cluster stops, the quorum may go away during the transfer.
  if (!stepping_down_.empty() && electable_successor() == MemberId()) {
    finish_step_down(model::Error::kNoLeader);
  }
  if (!removed_ || parts_.clock.now() - *removed_ < kRemovalGracePeriod) return;
  removed_.reset();
  on_fatal_error("the member has been permanently removed from the cluster");
}

bool NativeLog::install(const core::Snapshot& snapshot, const core::HardState& state) {
  KEELSON_CHECK(snapshot.index > Index(commit_), "a snapshot never takes the state back");
  const wal::SnapshotRecord record{snapshot.index, snapshot.term, true, snapshot.members};
  if (!wal_->restart_after(record, state).ok()) return false;  // already reported as fatal
  saved_index_.advance(snapshot.index);  // a waiting checkpoint would hold on to the old state
  if (const absl::Status status = load_snapshot(snapshot, members_); !status.ok()) {
    on_fatal_error("cannot install the leader's snapshot: " + base::error_text(status));
    return false;
  }
  saved_.reset();
  unrecorded_.reset();
  commit_ = snapshot.index.value();
  alone_since_ = UINT64_MAX;
  if (repair_ != nullptr) repair_->on_snapshot_installed();
  update_all_peers();
  return true;
}

absl::Status NativeLog::load_snapshot(const core::Snapshot& snapshot, LogMembers& members) {
  metrics_.installing_snapshot.set(1);
  const absl::Cleanup installed = [this] { metrics_.installing_snapshot.set(0); };
  database_ = make_database();
  values_ = database_->values.get();
  KEELSON_ASSIGN_OR_RETURN(const auto checkpoint,
                           database_writer_->adopt(snapshot.index, database_));
  KEELSON_RETURN_IF_ERROR(reconcile_voters(snapshot.members, *checkpoint, parts_.logger));
  const std::string path = directory_.database();
  const LoadParts load{options_, parts_, path, *database_};
  return native::install(*checkpoint, encryption_, load, *listener_, members);
}

void NativeLog::view_members(base::Done<backends::MembersView> done) {
  inbox_.run([this, done = std::move(done)]() mutable { std::move(done)(members_view()); });
}

backends::MembersView NativeLog::members_view() {
  backends::MembersView out;
  const core::Raft& raft = node_->raft();
  out.open = network_ != nullptr;
  out.leads = raft.role() == core::Role::kLeader;
  for (const auto& [id, member] : members_.roster().members) {
    if (id == metadata_.member) {
      if (out.leads) out.matches[id] = raft.saved_index();
      continue;
    }
    if (network_ != nullptr) {
      if (const auto since = network_->active_since(id)) out.heard_since[id] = *since;
    }
    const core::Progress* progress = raft.progress(id);
    if (progress == nullptr) continue;
    out.matches[id] = progress->match();
    if (!progress->recently_active()) out.silent.insert(id);
  }
  out.silent.insert(members_.roster().removed.begin(), members_.roster().removed.end());
  return out;
}

}  // namespace keelson::native
