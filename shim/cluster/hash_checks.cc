#include "shim/cluster/hash_checks.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/base/bytes.h"
#include "shim/cluster/leading.h"

namespace keelson::cluster {

namespace {
using model::Error;
using model::HashReply;

std::string name_of(MemberId member) {
  return base::hex_id(member.value());
}

// Why a member's answer to a question about its newest revision cannot be; "" if it can. `before`
// and `after` are the leader's, from before the question and behind a barrier after it.
std::string_view fault(const HashReply& theirs, const HashReply& before, const HashReply& after) {
  if (theirs.revision > after.revision)
    return "revision from follower must be less than or equal to leader's";
  if (theirs.compact_revision > after.compact_revision)
    return "compact revision from follower must be less than or equal to leader's";
  if (theirs.compact_revision == before.compact_revision && theirs.hash != before.hash)
    return "same compact revision then hashes must match";
  return "";
}
}  // namespace

bool HashChecks::own_hash(Revision revision, HashReply& out) {
  const auto reply = parts_.waiter.get<HashReply>(
      parts_.patience, [&](auto done) { parts_.store.hash_kv(revision, std::move(done)); });
  if (!reply || reply->error != Error::kNone) return false;
  out = *reply;
  return true;
}

std::vector<MemberHash> HashChecks::hashes_of_others(Revision revision) {
  // Each of a member's URLs has that much time.
  return parts_.waiter
      .get<std::vector<MemberHash>>(4 * parts_.patience,
                                    [&](auto done) { parts_.others(revision, std::move(done)); })
      .value_or(std::vector<MemberHash>());
}

absl::Status HashChecks::at_start(MemberId self) {
  KEELSON_LOG(parts_.logger, kInfo, "starting initial corruption check",
              {"local-member-id", name_of(self)}, {"timeout", parts_.patience});
  HashReply own;
  if (!own_hash(0, own)) return absl::UnavailableError(name_of(self) + " failed to fetch hash");
  bool differs = false;
  for (const auto& [member, theirs] : hashes_of_others(own.hash_revision)) {
    std::string_view what = "found different hash values from remote peer";
    if (theirs.error == Error::kFutureRev) {
      what = "cannot fetch hash from slow remote peer";
    } else if (theirs.error == Error::kCompacted) {
      what = "cannot fetch hash from remote peer; local member is behind";
    } else if (theirs.error != Error::kNone) {
      what = "failed hash kv request";
    } else if (theirs.hash == own.hash) {
      continue;
    } else if (theirs.compact_revision != own.compact_revision) {
      what = "found different compact revision values from remote peer";
    } else {
      differs = true;
    }
    KEELSON_LOG(parts_.logger, kWarn, what, {"local-member-id", name_of(self)},
                {"local-member-revision", own.hash_revision},
                {"local-member-compact-revision", own.compact_revision},
                {"local-member-hash", uint64_t{own.hash}}, {"remote-peer-id", name_of(member.id)},
                {"remote-peer-endpoints", member.peer_urls},
                {"remote-peer-revision", theirs.revision},
                {"remote-peer-compact-revision", theirs.compact_revision},
                {"remote-peer-hash", uint64_t{theirs.hash}});
  }
  if (differs) return absl::DataLossError(name_of(self) + " found data inconsistency with peers");
  KEELSON_LOG(parts_.logger, kInfo, "initial corruption checking passed; no corruption",
              {"local-member-id", name_of(self)});
  return absl::OkStatus();
}

void HashChecks::newest() {
  if (!leads(parts_.store, parts_.cluster)) return;
  HashReply before, after;
  if (!own_hash(0, before)) return;
  const std::vector<MemberHash> others = hashes_of_others(before.hash_revision);
  const auto barrier = parts_.waiter.get<Error>(
      parts_.patience, [&](auto done) { parts_.store.read_barrier(std::move(done)); });
  if (barrier != Error::kNone || !own_hash(0, after)) {
    KEELSON_LOG(parts_.logger, kWarn, "failed to check hash KV");
    return;
  }
  bool alarmed = false;
  const auto found = [&](std::string_view what, MemberId member, const HashReply& theirs) {
    KEELSON_LOG(parts_.logger, kWarn, what, {"member-id", name_of(member)},
                {"leader-revision", after.revision}, {"revision", theirs.revision},
                {"leader-compact-revision", after.compact_revision},
                {"compact-revision", theirs.compact_revision},
                {"leader-hash", uint64_t{before.hash}}, {"hash", uint64_t{theirs.hash}});
    if (!std::exchange(alarmed, true)) raise(member);
  };
  if (after.hash_revision == before.hash_revision &&
      after.compact_revision == before.compact_revision && after.hash != before.hash) {
    found("found hash mismatch", parts_.cluster.local_id(), after);
  }
  int64_t checked = 0;
  for (const auto& [member, theirs] : others) {
    if (theirs.error != Error::kNone) continue;
    ++checked;
    const std::string_view wrong = fault(theirs, before, after);
    if (!wrong.empty()) found(wrong, member.id, theirs);
  }
  KEELSON_LOG(parts_.logger, kInfo, "finished peer corruption check",
              {"number-of-peers-checked", checked});
}

void HashChecks::compactions() {
  if (!leads(parts_.store, parts_.cluster)) return;
  Revision revision = parts_.store.compacted_revision();
  int64_t checked = 0;
  // The hash of a compaction names the one before it, as far back as they are kept.
  while (revision > checked_ && revision != forgotten_) {
    HashReply own;
    if (!own_hash(revision, own)) break;
    if (own.compact_revision >= revision) {
      forgotten_ = revision;
      break;
    }
    ++checked;
    if (same_everywhere(own, hashes_of_others(revision))) break;
    revision = own.compact_revision;
  }
  KEELSON_LOG(parts_.logger, kInfo, "finished compaction hash check",
              {"number-of-hashes-checked", checked});
}

// Whether the hashes were compared to the end: true also when some differ.
bool HashChecks::same_everywhere(const HashReply& own, const std::vector<MemberHash>& others) {
  std::vector<Group> groups = {{own.hash, {parts_.cluster.local_id()}}};
  size_t checked = 0;
  for (const auto& [member, theirs] : others) {
    if (theirs.error != Error::kNone || theirs.compact_revision != own.compact_revision) {
      KEELSON_LOG(
          parts_.logger, kWarn, "Skipped peer's hash", {"peer-id", name_of(member.id)},
          {"revision", own.hash_revision}, {"compact-revision", own.compact_revision},
          {"reason", theirs.error != Error::kNone ? "no response" : "different compact revision"});
      continue;
    }
    ++checked;
    auto group = std::ranges::find(groups, theirs.hash, &Group::hash);
    if (group == groups.end()) group = groups.insert(group, {theirs.hash, {}});
    group->members.push_back(member.id);
  }
  if (groups.size() > 1) {
    blame_minority(own, std::move(groups), others.size() + 1);
    return true;
  }
  if (checked < others.size()) return false;
  checked_ = std::max(checked_, own.hash_revision);
  KEELSON_LOG(parts_.logger, kInfo, "successfully checked hash on whole cluster",
              {"number-of-peers-checked", static_cast<int64_t>(checked)},
              {"revision", own.hash_revision}, {"compactRevision", own.compact_revision});
  return true;
}

// Without a majority of one hash nobody can say who is wrong: then the alarm names no member.
void HashChecks::blame_minority(const HashReply& own, std::vector<Group> groups, size_t members) {
  const bool majority = std::erase_if(groups, [members](const Group& group) {
                          return group.members.size() > members / 2;
                        }) > 0;
  if (!majority) raise(MemberId());
  for (const Group& group : groups) {
    for (MemberId member : group.members) {
      KEELSON_LOG(parts_.logger, kError, "Detected compaction hash mismatch",
                  {"leader-revision", own.hash_revision},
                  {"leader-compact-revision", own.compact_revision},
                  {"leader-hash", uint64_t{own.hash}}, {"peer-hash", uint64_t{group.hash}},
                  {"peer-id", name_of(member)}, {"quorum-exist", majority});
      if (majority) raise(member);
    }
  }
}

void HashChecks::raise(MemberId member) {
  const model::AlarmMember alarm{member, model::AlarmType::kCorrupt};
  const std::vector<model::AlarmMember> active = parts_.store.status().alarms;
  if (std::ranges::find(active, alarm) != active.end()) return;
  model::Command command;
  command.body =
      model::AlarmRequest{model::AlarmAction::kActivate, member, model::AlarmType::kCorrupt};
  const Error error = propose(parts_.store, parts_.waiter, parts_.patience, std::move(command));
  if (error == Error::kNone) return;
  KEELSON_LOG(parts_.logger, kWarn, "failed to raise the CORRUPT alarm",
              {"member-id", name_of(member)}, {"error", model::text_of(error)});
}

}  // namespace keelson::cluster
