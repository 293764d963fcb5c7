#include "backends/native/startup/bootstrap.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backends/native/entries/conf_change_json.h"
#include "raft/core/codec.h"

namespace keelson::native {

BootstrapPlan plan_bootstrap(const NativeOptions& options, base::Digests& digests) {
  BootstrapPlan out;
  out.metadata.ours = true;
  if (options.joins) {
    out.metadata.member = options.joins->member;
    out.metadata.cluster = options.joins->cluster;
    out.metadata.joined = true;
    return out;
  }
  out.members = options.initial_members;
  if (out.members.empty()) out.members.push_back({{}, options.name, options.peer_urls, {}, false});
  for (model::Member& member : out.members) {
    std::ranges::sort(member.peer_urls);
    member.id = bootstrap_member_id(member.peer_urls, options.cluster_token, digests);
    if (member.name == options.name) out.metadata.member = member.id;
  }
  std::ranges::sort(out.members, {}, &model::Member::id);
  std::vector<MemberId> ids;
  for (const model::Member& member : out.members) ids.push_back(member.id);
  out.metadata.cluster = bootstrap_cluster_id(ids, digests);
  return out;
}

namespace {
core::Entry entry_of(const model::MembershipChange& change, core::Position at) {
  auto bytes = std::make_shared<std::string>();
  core::encode(encode_change(change), *bytes);
  return {at.term, at.index, core::EntryType::kConfChange, *bytes, false, std::move(bytes)};
}
}  // namespace

std::vector<core::Entry> bootstrap_entries(const BootstrapPlan& plan) {
  std::vector<core::Entry> out;
  for (const model::Member& member : plan.members) {
    model::MembershipChange change;
    change.member = member.id;
    change.peer_urls = member.peer_urls;
    change.name = member.name;
    out.push_back(entry_of(change, {Index(out.size() + 1), Term(1)}));
  }
  return out;
}

// The promotion comes first, because a cluster must always have a voter.
std::vector<core::Entry> force_new_cluster_entries(const backends::Roster& roster, MemberId self,
                                                   core::Position first) {
  using Kind = model::MembershipChange::Kind;
  std::vector<core::Entry> out;
  const auto add = [&](Kind kind, MemberId member) {
    model::MembershipChange change;
    change.kind = kind;
    change.member = member;
    out.push_back(entry_of(change, first));
    first.index = first.index.next();
  };
  const auto found = roster.members.find(self);
  if (found != roster.members.end() && found->second.is_learner) add(Kind::kPromote, self);
  for (const auto& [id, member] : roster.members) {
    if (id != self) add(Kind::kRemove, id);
  }
  return out;
}

}  // namespace keelson::native
