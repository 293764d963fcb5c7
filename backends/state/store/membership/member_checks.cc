#include "backends/state/store/membership/member_checks.h"

#include <algorithm>
#include <chrono>

namespace keelson::store {
namespace {

using model::Error;
using Kind = model::MembershipChange::Kind;

constexpr base::Duration kHealthy = std::chrono::seconds(5);

size_t quorum(size_t voters) {
  return voters / 2 + 1;
}

struct Voters {
  size_t all = 0;
  size_t started = 0;
  size_t heard = 0;  // for long enough, this member among them
};

// All but `without`.
Voters count(const MembersNow& now, MemberId without) {
  Voters out;
  for (const model::Member& member : now.members) {
    if (member.is_learner || member.id == without) continue;
    ++out.all;
    out.started += !member.name.empty();
    const auto heard = now.view.heard_since.find(member.id);
    const bool long_since =
        heard != now.view.heard_since.end() && now.now - heard->second > kHealthy;
    out.heard += member.id == now.self || long_since;
  }
  return out;
}

Error check_addition(const MembersNow& now, bool learner) {
  const Voters voters = count(now, MemberId());
  // One member alone may grow: that is how a cluster is built, and restored from a snapshot.
  const bool alone = voters.all == 1;
  if (!learner && !(alone && voters.started == 1) && voters.started < quorum(voters.all + 1)) {
    return Error::kMemberNotEnoughStarted;
  }
  return alone || voters.heard >= quorum(voters.all + 1) ? Error::kNone : Error::kUnhealthy;
}

Error check_removal(const MembersNow& now, MemberId member) {
  const auto found = std::ranges::find(now.members, member, &model::Member::id);
  if (found != now.members.end() && found->is_learner) return Error::kNone;
  const Voters others = count(now, member);
  if (others.started < quorum(others.all)) return Error::kMemberNotEnoughStarted;
  // Who is away takes nothing with it.
  if (member != now.self && !now.view.heard_since.contains(member)) return Error::kNone;
  const Voters voters = count(now, MemberId());
  return voters.heard >= 1 + quorum(voters.all - 1) ? Error::kNone : Error::kUnhealthy;
}

// The learner counts as started.
Error check_promotion(const MembersNow& now) {
  const Voters voters = count(now, MemberId());
  return voters.started + 1 >= quorum(voters.all + 1) ? Error::kNone
                                                      : Error::kMemberNotEnoughStarted;
}

}  // namespace

Error endangers_quorum(const MembersNow& now, const model::MembershipChange& change) {
  switch (change.kind) {
    case Kind::kAdd:
    case Kind::kAddLearner:
      return check_addition(now, change.kind == Kind::kAddLearner);
    case Kind::kRemove:
      return check_removal(now, change.member);
    case Kind::kPromote:
      return check_promotion(now);
    case Kind::kUpdate:
      break;
  }
  return Error::kNone;
}

Error lags_behind(const backends::MembersView& view, MemberId self, MemberId learner) {
  const auto own = view.matches.find(self), found = view.matches.find(learner);
  if (found == view.matches.end()) return Error::kMemberNotFound;
  const uint64_t last = own != view.matches.end() ? own->second.value() : 0;
  const bool ready = found->second.value() >= last - last / 10;
  return ready ? Error::kNone : Error::kLearnerNotReady;
}

}  // namespace keelson::store
