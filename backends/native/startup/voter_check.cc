#include "backends/native/startup/voter_check.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/entries/conf_change_json.h"
#include "backends/native/entries/read_roster.h"
#include "raft/core/codec.h"

namespace keelson::native {

namespace {
using Kind = model::MembershipChange::Kind;
using Changes = std::map<Index, model::MembershipChange>;

// The newest snapshot record from which the log has every entry up to `index`, or null.
const wal::SnapshotRecord* base_record(const wal::Recovered& log, Index index) {
  const wal::SnapshotRecord* out = nullptr;
  for (const wal::SnapshotRecord& record : log.snapshots) {
    if (record.index > index || (out != nullptr && record.index < out->index)) continue;
    const bool complete = !log.entries.empty() &&
                          log.entries.front().index <= record.index.next() &&
                          log.entries.back().index >= index;
    if (record.index == index || complete) out = &record;
  }
  return out;
}

absl::StatusOr<Changes> read_changes(base::FileSystem& files, const std::string& wal_dir,
                                     const wal::Recovered& log, Index last) {
  Changes out;
  const auto decode = [&out](const wal::EntryPlace& place, std::string_view data) {
    core::ConfChange raw;
    model::MembershipChange change;
    if (core::decode(data, raw) && decode_change(raw, change)) out[place.index] = std::move(change);
    return absl::OkStatus();
  };
  for (size_t i = 0; i < log.entries.size() && log.entries[i].index <= last; ++i) {
    if (log.entries[i].type != core::EntryType::kConfChange) continue;
    KEELSON_RETURN_IF_ERROR(wal::read_entries(files, wal_dir, log, {i, i + 1}, decode));
  }
  return out;
}

// Everyone who is known to have been a voter. IDs are not reused and voters are not demoted, so
// even an outdated source proves a promotion. meta/confState can prove no more than that, because
// `etcdutl snapshot restore` leaves the old cluster's value there.
std::set<uint64_t> past_voters(const wal::Recovered& log, const Changes& changes,
                               CheckpointFile& checkpoint) {
  std::set<uint64_t> out;
  for (const wal::SnapshotRecord& record : log.snapshots) {
    if (record.index > checkpoint.index()) continue;
    out.insert(record.conf_state.voters.begin(), record.conf_state.voters.end());
  }
  for (const auto& [index, change] : changes) {
    if (change.kind == Kind::kPromote) out.insert(change.member.value());
  }
  checkpoint.rows(backends::Bucket::kMeta, [&out](std::string_view key, std::string_view value) {
    if (key != "confState") return true;
    const nlohmann::json json = nlohmann::json::parse(value, nullptr, false);
    if (!json.is_object() || !json.contains("voters")) return false;
    for (const nlohmann::json& id : json["voters"]) {
      if (id.is_number_unsigned()) out.insert(id.get<uint64_t>());
    }
    return false;
  });
  return out;
}

// Whether each member votes after `changes`.
std::map<uint64_t, bool> replay(const wal::SnapshotRecord& record, const Changes& changes,
                                const backends::Roster& roster) {
  std::map<uint64_t, bool> out;
  for (const uint64_t id : record.conf_state.voters) out[id] = true;
  for (const uint64_t id : record.conf_state.learners) out[id] = false;
  for (const auto& [index, change] : changes) {
    if (index <= record.index) continue;
    const uint64_t id = change.member.value();
    if (change.kind == Kind::kRemove) out.erase(id);
    // The log also holds additions that were rejected when they were applied.
    const bool adds = change.kind == Kind::kAdd || change.kind == Kind::kAddLearner;
    if (adds && roster.members.contains(change.member)) out.emplace(id, change.kind == Kind::kAdd);
  }
  return out;
}

absl::Status mismatch(uint64_t member, const std::string& difference) {
  return absl::FailedPreconditionError(
      "the members bucket contradicts Raft's configuration: member " + base::hex_id(member) + " " +
      difference +
      "; replace the member that wrote this file, or move the data to a new cluster with `keelson "
      "migrate`");
}
}  // namespace

absl::StatusOr<core::ConfState> recover_conf_state(base::FileSystem& files,
                                                   const std::string& wal_dir,
                                                   const wal::Recovered& log,
                                                   CheckpointFile& checkpoint) {
  KEELSON_ASSIGN_OR_RETURN(backends::Roster roster, read_roster(checkpoint));
  // Release 90ca7ac copied a false learner into its own snapshot records, so that only older
  // segments may know better. They are not needed otherwise, and corruption there is ignored.
  const bool has_learner =
      std::ranges::any_of(roster.members, [](const auto& each) { return each.second.is_learner; });
  wal::Recovered whole;
  const bool extended = (has_learner || base_record(log, checkpoint.index()) == nullptr) &&
                        wal::recover(files, wal_dir, Index(), whole).ok();
  const wal::Recovered& history = extended ? whole : log;
  const absl::StatusOr<Changes> changes = read_changes(files, wal_dir, history, checkpoint.index());
  if (!changes.ok()) return changes.status();

  std::map<uint64_t, bool> votes;
  if (const wal::SnapshotRecord* record = base_record(history, checkpoint.index())) {
    votes = replay(*record, *changes, roster);
  }
  for (const uint64_t id : past_voters(history, *changes, checkpoint)) {
    if (roster.members.contains(MemberId(id)) || votes.contains(id)) votes[id] = true;
  }
  KEELSON_RETURN_IF_ERROR(checkpoint.failure());
  core::ConfState out;
  for (const auto& [id, voter] : votes) (voter ? out.voters : out.learners).push_back(id);
  return out;
}

absl::Status reconcile_voters(const core::ConfState& conf_state, CheckpointFile& checkpoint,
                              base::Logger& logger) {
  KEELSON_ASSIGN_OR_RETURN(backends::Roster roster, read_roster(checkpoint));
  for (const uint64_t id : conf_state.learners) {
    const auto member = roster.members.find(MemberId(id));
    if (member != roster.members.end() && !member->second.is_learner) {
      return mismatch(id, "is a learner, but stored as a voter");
    }
  }
  for (const uint64_t id : conf_state.voters) {
    const auto member = roster.members.find(MemberId(id));
    if (member == roster.members.end()) return mismatch(id, "is a voter, but not stored");
    if (!member->second.is_learner) continue;
    KEELSON_LOG(logger, kWarn, "a voter is stored as a learner; using Raft's configuration",
                {"member-id", base::hex_id(id)});
    member->second.is_learner = false;
    checkpoint.correct_member(member->second);
  }
  return absl::OkStatus();
}

}  // namespace keelson::native
