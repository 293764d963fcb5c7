#include "backends/contract/roster.h"

#include <algorithm>
#include <utility>

#include "api/base/text.h"
#include "backends/contract/formats/member_json.h"

namespace keelson::backends {

using model::Error;

bool Roster::peer_url_used(const std::vector<std::string>& urls, MemberId except) const {
  for (const auto& [id, member] : members) {
    if (id == except) continue;
    for (const std::string& url : member.peer_urls) {
      if (std::find(urls.begin(), urls.end(), url) != urls.end()) return true;
    }
  }
  return false;
}

Error Roster::change_membership(const model::MembershipChange& change, size_t max_learners) {
  using Kind = model::MembershipChange::Kind;
  if (removed.contains(change.member)) return Error::kMemberNotFound;
  auto found = members.find(change.member);
  bool exists = found != members.end();
  switch (change.kind) {
    case Kind::kAdd:
    case Kind::kAddLearner: {
      if (exists) return Error::kMemberExist;
      if (peer_url_used(change.peer_urls, MemberId())) return Error::kPeerURLExist;
      bool learner = change.kind == Kind::kAddLearner;
      auto learners = std::count_if(members.begin(), members.end(),
                                    [](const auto& m) { return m.second.is_learner; });
      if (learner && static_cast<size_t>(learners) + 1 > max_learners) {
        return Error::kTooManyLearners;
      }
      members[change.member] = {change.member, change.name, change.peer_urls, change.client_urls,
                                learner};
      return Error::kNone;
    }
    case Kind::kPromote:
      if (!exists) return Error::kMemberNotFound;
      if (!found->second.is_learner) return Error::kMemberNotLearner;
      found->second.is_learner = false;
      return Error::kNone;
    case Kind::kRemove:
      if (!exists) return Error::kMemberNotFound;
      members.erase(found);
      removed.insert(change.member);
      return Error::kNone;
    case Kind::kUpdate:
      if (!exists) return Error::kMemberNotFound;
      if (peer_url_used(change.peer_urls, change.member)) return Error::kPeerURLExist;
      found->second.peer_urls = change.peer_urls;
      return Error::kNone;
  }
  return Error::kNone;
}

void Roster::set_attributes(const model::MemberAttrSetRequest& request) {
  auto found = members.find(request.member);
  if (found == members.end()) return;
  found->second.name = std::string(request.name);
  found->second.client_urls.assign(request.client_urls.begin(), request.client_urls.end());
}

absl::Status Roster::take_member_row(Bucket bucket, std::string_view key, std::string_view value) {
  const std::optional<uint64_t> id = base::parse_number<uint64_t>(key, 16);
  if (bucket == Bucket::kMembersRemoved) {
    if (!id) return absl::DataLossError("removed member row does not parse");
    removed.insert(MemberId(*id));
    return absl::OkStatus();
  }
  model::Member member;
  if (!id || !member_from_json(value, member) || member.id != MemberId(*id)) {
    return absl::DataLossError("member row does not parse");
  }
  members[member.id] = std::move(member);
  return absl::OkStatus();
}

}  // namespace keelson::backends
