#include "shim/cluster/data_comparison.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::cluster {

namespace {
// While etcd removes the rows of a compaction, its hash can be off for a moment.
constexpr base::Duration kPauseBeforeSecondLook = std::chrono::seconds(1);

// A compaction at revision 0 removes nothing, and not every member remembers it.
Revision last_compaction(Revision compacted) {
  return std::max<Revision>(compacted, 0);
}

DataVerdict other_revision(const char* what, Revision theirs, Revision own) {
  return {Agreement::kDifferent,
          absl::StrCat("its ", what, " is ", theirs, ", and this member's is ", own)};
}

StoreRevisions revisions_of(model::Store& store) {
  return {store.published_revision(), store.compacted_revision(), auth_summary(store)};
}

bool read_linearizably(model::Store& store, const PeerCalls& calls) {
  const auto read = [&](auto done) { store.read_barrier(std::move(done)); };
  return calls.waiter.get<model::Error>(calls.read_timeout, read) == model::Error::kNone;
}

std::optional<model::HashReply> own_hash_at(model::Store& store, const PeerCalls& calls,
                                            Revision revision) {
  // The peer was asked for revision 0. At the revision of a compaction, a number would select
  // another hash: that of the compaction itself.
  const Revision asked = revision == store.published_revision() ? 0 : revision;
  const std::optional<model::HashReply> reply = calls.waiter.get<model::HashReply>(
      calls.hash_timeout, [&](auto done) { store.hash_kv(asked, std::move(done)); });
  if (!reply || reply->error != model::Error::kNone) return std::nullopt;
  return reply;
}

// Leaves out the peers about which nothing was learned.
std::map<MemberId, DataVerdict> compare_once(model::Store& store, const PeerCalls& calls,
                                             const std::vector<model::Member>& peers) {
  // Without a leader, the peers' work would be in vain.
  if (!read_linearizably(store, calls)) return {};
  const StoreRevisions before = revisions_of(store);
  const std::vector<MemberHash> hashes =
      fetch_current_hashes(calls, read_linearizably_on(calls, peers));
  if (!read_linearizably(store, calls)) return {};
  const StoreRevisions after = revisions_of(store);

  std::map<MemberId, DataVerdict> verdicts;
  std::optional<model::HashReply> own;
  for (const auto& [member, theirs] : hashes) {
    const bool has_hash = own && own->hash_revision == theirs.hash_revision;
    if (!has_hash) own = own_hash_at(store, calls, theirs.hash_revision);
    verdicts[member.id] = judge_data({before, after, theirs, own});
  }
  return verdicts;
}
}  // namespace

DataVerdict judge_data(const DataObservation& seen) {
  const PeerHash& theirs = seen.theirs;
  if (theirs.revision < seen.before.current)
    return other_revision("revision", theirs.revision, seen.before.current);
  if (theirs.revision > seen.after.current)
    return other_revision("revision", theirs.revision, seen.after.current);
  if (!theirs.auth_summary.empty()) {
    if (seen.before.auth != seen.after.auth) return {Agreement::kUnknown};
    if (theirs.auth_summary != seen.after.auth) {
      return {Agreement::kDifferent, absl::StrCat("its authentication is ", theirs.auth_summary,
                                                  ", and this member's is ", seen.after.auth)};
    }
  }
  // After a compaction at revision 0, a member responds with the old hash of that compaction.
  if (theirs.hash_revision != theirs.revision) return {Agreement::kUnknown};

  const Revision compacted = last_compaction(theirs.compact_revision);
  if (compacted < last_compaction(seen.before.compacted))
    return other_revision("last compaction", compacted, seen.before.compacted);
  if (compacted > last_compaction(seen.after.compacted))
    return other_revision("last compaction", compacted, last_compaction(seen.after.compacted));

  const bool comparable = seen.own && seen.own->hash_revision == theirs.hash_revision &&
                          last_compaction(seen.own->compact_revision) == compacted;
  if (!comparable) return {Agreement::kUnknown};
  if (seen.own->hash == theirs.hash) return {Agreement::kSame};
  return {Agreement::kDifferent,
          absl::StrCat("its hash at revision ", theirs.hash_revision, " is ", theirs.hash,
                       ", and this member's is ", seen.own->hash)};
}

std::vector<PeerVerdict> compare_with_peers(model::Store& store, const PeerCalls& calls,
                                            const std::vector<model::Member>& peers,
                                            const std::function<void()>& on_suspicion) {
  std::map<MemberId, DataVerdict> verdicts = compare_once(store, calls, peers);
  std::vector<model::Member> suspects;
  for (const model::Member& peer : peers) {
    if (verdicts[peer.id].agreement != Agreement::kDifferent) continue;
    suspects.push_back(peer);
    verdicts.erase(peer.id);
  }
  if (!suspects.empty() && on_suspicion) on_suspicion();
  if (!suspects.empty() && calls.waiter.sleep(kPauseBeforeSecondLook))
    verdicts.merge(compare_once(store, calls, suspects));

  std::vector<PeerVerdict> out;
  out.reserve(peers.size());
  for (const model::Member& peer : peers) out.push_back({peer, verdicts[peer.id]});
  return out;
}

std::vector<model::Member> largest_agreeing_group(const PeerCalls& calls,
                                                  const std::vector<model::Member>& peers) {
  std::vector<MemberHash> hashes = fetch_current_hashes(calls, read_linearizably_on(calls, peers));
  if (hashes.empty()) return {};
  // While clients write, each has hashed another revision.
  const auto hashed_revision = [](const MemberHash& each) { return each.reply.hash_revision; };
  const auto [first, last] = std::ranges::minmax(hashes, {}, hashed_revision);
  if (hashed_revision(first) != hashed_revision(last))
    hashes = fetch_current_hashes(calls, peers, hashed_revision(first));

  std::map<std::pair<Revision, uint32_t>, std::vector<model::Member>> groups;
  std::vector<model::Member> largest;
  for (const auto& [member, reply] : hashes) {
    std::vector<model::Member>& group =
        groups[{last_compaction(reply.compact_revision), reply.hash}];
    group.push_back(member);
    if (group.size() > largest.size()) largest = group;
  }
  return largest;
}

}  // namespace keelson::cluster
