#include "backends/native/entries/log_members.h"

#include <deque>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/entries/conf_change_json.h"
#include "backends/native/entries/read_roster.h"
#include "raft/core/codec.h"

namespace keelson::native {

absl::Status LogMembers::load(backends::CheckpointReader& checkpoint) {
  KEELSON_ASSIGN_OR_RETURN(roster_, read_roster(checkpoint));
  return absl::OkStatus();
}

absl::Status LogMembers::apply(const core::Entry& entry, MemberChange& out) {
  if (entry.type != core::EntryType::kConfChange || !core::decode(entry.data, out.raw) ||
      !decode_change(out.raw, out.change)) {
    return absl::DataLossError("entry " + std::to_string(entry.index.value()) +
                               " is not a valid configuration change");
  }
  const MemberId id = out.change.member;
  const model::Error error = roster_.change_membership(out.change, max_learners_);
  out.accepted = error == model::Error::kNone;
  if (error == model::Error::kTooManyLearners) over_limit_.insert(id);
  const bool promotes = out.change.kind == model::MembershipChange::Kind::kPromote;
  if (promotes && over_limit_.contains(id) && !roster_.members.contains(id) &&
      !roster_.removed.contains(id)) {
    return absl::FailedPreconditionError(
        "the cluster promoted member " + base::hex_id(id.value()) +
        ", which --max-learners=" + std::to_string(max_learners_) +
        " rejects here: use the value that the cluster had when the member was added");
  }
  return absl::OkStatus();
}

bool LogMembers::sole_voter(MemberId id) const {
  for (const auto& [other, member] : roster_.members) {
    if (other != id && !member.is_learner) return false;
  }
  return roster_.members.contains(id) && !roster_.members.at(id).is_learner;
}

core::ConfState conf_state(const backends::Roster& roster) {
  core::ConfState out;
  for (const auto& [id, member] : roster.members) {
    (member.is_learner ? out.learners : out.voters).push_back(id.value());
  }
  return out;
}

backends::LogEntry log_entry(const core::Entry& entry, const model::MembershipChange* change) {
  backends::LogEntry out;
  out.index = entry.index;
  out.term = entry.term;
  out.data = entry.data;
  out.owner = entry.owner;
  out.membership = change;
  if (change != nullptr) {
    out.kind = backends::EntryKind::kMembership;
  } else if (entry.data.empty()) {
    out.kind = backends::EntryKind::kEmpty;
  }
  return out;
}

absl::Status deliver_entries(std::span<const core::Entry> entries, LogMembers& members,
                             backends::LogListener& listener) {
  std::vector<backends::LogEntry> batch;
  std::deque<MemberChange> changes;
  for (const core::Entry& entry : entries) {
    const bool change = entry.type != core::EntryType::kNormal;
    if (change) KEELSON_RETURN_IF_ERROR(members.apply(entry, changes.emplace_back()));
    batch.push_back(log_entry(entry, change ? &changes.back().change : nullptr));
  }
  listener.on_committed(batch);
  return absl::OkStatus();
}

}  // namespace keelson::native
