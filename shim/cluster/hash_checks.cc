#include "shim/cluster/hash_checks.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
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
  // Even as a follower: the next leader may never see this mismatch, because a restart or a later
  // compaction can remove the evidence.
  if (tie_) return pursue_tie();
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
    if (compare(own)) break;
    revision = own.compact_revision;
  }
  KEELSON_LOG(parts_.logger, kInfo, "finished compaction hash check",
              {"number-of-hashes-checked", checked});
}

std::optional<uint32_t> HashChecks::comparable_hash(const HashReply& own, const MemberHash& other) {
  const bool responded = other.reply.error == Error::kNone;
  if (responded && other.reply.compact_revision == own.compact_revision) return other.reply.hash;
  KEELSON_LOG(parts_.logger, kWarn, "Skipped peer's hash", {"peer-id", name_of(other.member.id)},
              {"revision", own.hash_revision}, {"compact-revision", own.compact_revision},
              {"reason", responded ? "different compact revision" : "no response"});
  return std::nullopt;
}

// Whether that ends the check. Otherwise an earlier compaction may be comparable everywhere.
bool HashChecks::compare(const HashReply& own) {
  Comparison comparison{own, {{parts_.cluster.local_id(), own.hash}}};
  for (const MemberHash& other : hashes_of_others(own.hash_revision))
    comparison.votes.push_back({other.member.id, comparable_hash(own, other)});
  const HashVerdict verdict = judge_hashes(comparison.votes, /*tied_for=*/{});
  switch (verdict.kind) {
    case HashVerdict::Kind::kIncomplete:
      return false;
    case HashVerdict::Kind::kAllAgree:
      checked_ = std::max(checked_, own.hash_revision);
      KEELSON_LOG(parts_.logger, kInfo, "successfully checked hash on whole cluster",
                  {"number-of-peers-checked", static_cast<int64_t>(comparison.votes.size() - 1)},
                  {"revision", own.hash_revision}, {"compactRevision", own.compact_revision});
      break;
    case HashVerdict::Kind::kTie:
      KEELSON_LOG(parts_.logger, kWarn,
                  "compaction hashes differ; waiting for the remaining members to show which is "
                  "wrong",
                  {"revision", own.hash_revision}, {"timeout", kTieTimeout});
      tie_ = Tie{std::move(comparison), parts_.clock.now()};
      break;
    case HashVerdict::Kind::kMinorityDiffers:
    case HashVerdict::Kind::kNoMajority:
      report(own, verdict);  // after a failure, the next check compares this compaction again
      break;
  }
  return true;
}

// Hashes that are known stay, so the mismatch outlasts the member that has shown it.
void HashChecks::pursue_tie() {
  Comparison& comparison = tie_->comparison;
  for (const MemberHash& other : hashes_of_others(comparison.own.hash_revision)) {
    const auto vote = std::ranges::find(comparison.votes, other.member.id, &HashVote::member);
    if (vote == comparison.votes.end()) continue;  // it has joined since
    if (!vote->hash) vote->hash = comparable_hash(comparison.own, other);
  }
  const HashVerdict verdict = judge_hashes(comparison.votes, parts_.clock.now() - tie_->since);
  if (verdict.kind == HashVerdict::Kind::kTie) return;
  if (report(comparison.own, verdict)) tie_.reset();
}

// Whether all alarms were raised. Without a majority nobody can say who is wrong, so the alarm then
// names no member.
bool HashChecks::report(const HashReply& own, const HashVerdict& verdict) {
  KEELSON_CHECK(!verdict.suspects.empty(), "only a mismatch is reported");
  const bool majority = verdict.kind == HashVerdict::Kind::kMinorityDiffers;
  for (const HashVote& suspect : verdict.suspects) {
    KEELSON_LOG(parts_.logger, kError, "Detected compaction hash mismatch",
                {"leader-revision", own.hash_revision},
                {"leader-compact-revision", own.compact_revision},
                {"leader-hash", uint64_t{own.hash}}, {"peer-hash", uint64_t{*suspect.hash}},
                {"peer-id", name_of(suspect.member)}, {"quorum-exist", majority});
  }
  if (!majority) return raise(MemberId());
  bool all_raised = true;
  for (const HashVote& suspect : verdict.suspects) {
    if (!raise(suspect.member)) all_raised = false;
  }
  return all_raised;
}

// Whether the alarm is active afterwards.
bool HashChecks::raise(MemberId member) {
  const model::AlarmMember alarm{member, model::AlarmType::kCorrupt};
  const std::vector<model::AlarmMember> active = parts_.store.status().alarms;
  if (std::ranges::find(active, alarm) != active.end()) return true;
  model::Command command;
  command.body =
      model::AlarmRequest{model::AlarmAction::kActivate, member, model::AlarmType::kCorrupt};
  const Error error = propose(parts_.store, parts_.waiter, parts_.patience, std::move(command));
  if (error == Error::kNone) return true;
  KEELSON_LOG(parts_.logger, kWarn, "failed to raise the CORRUPT alarm",
              {"member-id", name_of(member)}, {"error", model::text_of(error)});
  return false;
}

}  // namespace keelson::cluster
