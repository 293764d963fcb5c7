#include "backends/transfer/backup/server/ownership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

std::string raft_state(const Context& context) {
  const model::StoreStatus status = context.store.status();
  if (!context.options.has_leader || status.leader == MemberId()) return "";
  std::string state = absl::StrFormat("%d %d", status.term.value(), status.leader.value());
  for (const model::Member& member : context.cluster.members())
    state += absl::StrFormat(" %d=%s", member.id.value(), absl::StrJoin(member.peer_urls, ","));
  return base::hex_id(base::crc32c(0, state));
}

bool written_by_peer(const Context& context, const Head& head) {
  return head.writer_member != context.cluster.local_id() &&
         std::ranges::count(context.cluster.members(), head.writer_member, &model::Member::id) > 0;
}

absl::Status Ownership::locate() {
  if (!context_.options.started_empty) {
    KEELSON_ASSIGN_OR_RETURN(const auto names, list_timelines(context_.objects));
    earlier_ = {names.begin(), names.end()};
  }
  KEELSON_ASSIGN_OR_RETURN(location_, context_.options.location());
  return absl::OkStatus();
}

void Ownership::sample_raft_state() {
  std::string state = raft_state(context_);
  base::Lock lock(mutex_);
  if (sampling_) past_raft_states_.insert(std::move(state));
}

bool Ownership::writer_is_peer(const std::string& timeline, const Head& head,
                               const Position& position, bool joined) {
  if (position.current) first_seen_.try_emplace(timeline, position.revision);
  if (!written_by_peer(context_, head)) return false;
  // Only a peer can archive a change that was committed after this member saw the timeline.
  const bool later = first_seen_.contains(timeline) && head.revision > first_seen_[timeline];
  if (later && joined) return true;
  if ((earlier_.contains(timeline) && !later) || head.raft_state.empty()) return false;
  if (head.raft_state == raft_state(context_)) return true;
  base::Lock lock(mutex_);
  return past_raft_states_.contains(head.raft_state);
}

absl::Status Ownership::record(const Tip& tip) {
  KEELSON_CHECK(tip.confirmed, "a copy of a store does not claim the timeline of its original");
  if (recorded_ == tip.timeline) return absl::OkStatus();
  base::Lock lock(mutex_);
  sampling_ = false;
  past_raft_states_.clear();
  lock.unlock();
  KEELSON_RETURN_IF_ERROR(add_writer(context_.objects, tip.timeline, location_,
                                     context_.options.member_name, context_.options.place));
  recorded_ = tip.timeline;
  return absl::OkStatus();
}

}  // namespace keelson::backup
