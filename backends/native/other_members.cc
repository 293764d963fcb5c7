// What the native log has to do with other members: who they are, and the snapshots between them.

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/native_log.h"
#include "backends/native/sent_snapshot.h"
#include "backends/native/voter_check.h"

namespace keelson::native {

namespace {
// As etcd: for how long a member may take to load a snapshot that it has got; and for how long one
// that was removed stays, so that others hear of it.
constexpr base::Duration kLoading = std::chrono::seconds(30);
constexpr base::Duration kFarewell = std::chrono::seconds(1);
constexpr base::MonotonicTime kNever{base::Duration::max()};
}  // namespace

std::string NativeLog::connect() {
  if (parts_.connect) network_ = parts_.connect(identity(), arrivals_);
  if (network_ == nullptr && (metadata_.joined || members_.roster().members.size() > 1)) {
    return "the cluster has other members, and this one can neither reach nor be reached";
  }
  tell_network_all();
  return "";
}

void NativeLog::tell_network(MemberId member) {
  if (network_ == nullptr || member == metadata_.member) return;
  const auto found = members_.roster().members.find(member);
  if (found == members_.roster().members.end()) return network_->remove_member(member);
  network_->set_member(member, found->second.peer_urls);
}

void NativeLog::tell_network_all() {
  for (const auto& [id, member] : members_.roster().members) tell_network(id);
  for (MemberId id : members_.roster().removed) tell_network(id);
}

Index NativeLog::applied() {
  Index out(applied_.load(std::memory_order_relaxed));
  if (sending_.empty() || node_->raft().log().bytes() > options_.kept_for_snapshot_bytes)
    return out;
  // A former leader sends no entries, and holding them would make it drop the new leader's.
  if (node_->raft().role() != core::Role::kLeader) return out;
  for (const auto& [member, sending] : sending_) out = std::min(out, sending.index);
  return out;
}

void NativeLog::on_snapshot_wanted(core::Message message) {
  KEELSON_CHECK(network_ != nullptr, "a member with peers has a network");
  const MemberId to = message.to;
  std::shared_ptr<const backends::CheckpointSource> source = listener_->checkpoint();
  if (source == nullptr || source->index() < node_->raft().log().before().index) {
    return node_->snapshot_sent(to, Index());  // Raft asks again
  }
  KEELSON_LOG(parts_.logger, kInfo, "sending a snapshot to a member",
              {"to", base::hex_id(to.value())}, {"index", source->index().value()});
  sending_[to] = {source->index(), kNever};
  network_->send_snapshot(sent_snapshot(std::move(message), std::move(source), parts_.logger));
}

void NativeLog::on_snapshot_sent(MemberId member, bool whole) {
  const auto found = sending_.find(member);
  if (found == sending_.end()) return;
  const Index index = found->second.index;
  if (whole) {
    found->second.until = parts_.clock.now() + kLoading;
  } else {
    sending_.erase(found);
  }
  node_->snapshot_sent(member, whole ? index : Index());
}

void NativeLog::transfer(MemberId to, base::Done<model::Error> done) {
  node_->transfer(to, [done = std::move(done)](node::Transferred result) mutable {
    std::move(done)(result == node::Transferred::kDone        ? model::Error::kNone
                    : result == node::Transferred::kNotLeader ? model::Error::kNotLeader
                    : result == node::Transferred::kNoVoter   ? model::Error::kBadLeaderTransferee
                                                              : model::Error::kTimeout);
  });
}

void NativeLog::step_down(base::Done<model::Error> done) {
  inbox_.run([this, done = std::move(done)]() mutable {
    const MemberId next = core::successor(node_->raft());
    transfer(next == MemberId() ? metadata_.member : next, std::move(done));
  });
}

void NativeLog::pass_time() {
  if (!removed_ && sending_.empty()) return;
  const base::MonotonicTime now = parts_.clock.now();
  std::erase_if(sending_, [&](const auto& each) { return each.second.until < now; });
  if (!removed_ || now - *removed_ < kFarewell) return;
  removed_.reset();
  on_end("the member has been permanently removed from the cluster");
}

bool NativeLog::install(const core::Snapshot& snapshot, const core::HardState& state) {
  KEELSON_CHECK(snapshot.index > Index(commit_), "a snapshot never takes the state back");
  const wal::SnapshotRecord record{snapshot.index, snapshot.term, true, snapshot.members};
  if (!journal_->restart_behind(record, state)) return false;
  std::unique_ptr<CheckpointFile> checkpoint;
  std::string wrong = checkpointer_->adopt(snapshot.index, checkpoint);
  if (wrong.empty())
    wrong = base::error_text(reconcile_voters(snapshot.members, *checkpoint, parts_.logger));
  if (wrong.empty()) wrong = native::install(*checkpoint, sealing_, *listener_, members_);
  if (!wrong.empty()) {
    on_end("cannot take over a snapshot of another member: " + wrong);
    return false;
  }
  saved_.reset();
  commit_ = snapshot.index.value();
  alone_since_ = UINT64_MAX;
  tell_network_all();
  return true;
}

}  // namespace keelson::native
