#include "backends/state/store/membership/membership.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "backends/contract/roster.h"
#include "backends/state/store/membership/member_checks.h"

namespace keelson::store {
namespace {

using model::Error;
using Kind = model::MembershipChange::Kind;

std::string_view name_of(Kind kind) {
  switch (kind) {
    case Kind::kAdd:
      return "add";
    case Kind::kAddLearner:
      return "add learner";
    case Kind::kPromote:
      return "promote";
    case Kind::kRemove:
      return "remove";
    case Kind::kUpdate:
      break;
  }
  return "update";
}

const model::Member* find(const std::vector<model::Member>& members, MemberId id) {
  const auto found = std::ranges::find(members, id, &model::Member::id);
  return found == members.end() ? nullptr : &*found;
}

bool adds(const model::MembershipChange& change) {
  return change.kind == Kind::kAdd || change.kind == Kind::kAddLearner;
}

}  // namespace

void Membership::change(model::MembershipChange change, base::Done<model::MembersReply> done) {
  auto request = std::make_unique<Request>(Request{std::move(change), std::move(done)});
  if (Error error = validate(request->change); error != Error::kNone) {
    return reject(std::move(request), error);
  }
  backends::RaftMembership* raft = deps_.log.raft_membership();
  if (raft == nullptr)
    return check_health(std::move(request), {false, true, {}, {{deps_.member.id(), Index(1)}}});
  raft->view_members(
      [this, request = std::move(request)](const backends::MembersView& view) mutable {
        check_health(std::move(request), view);
      });
}

// etcd checks only a new member's URLs. Invalid ones in an update would crash the members that
// connect to them, so those are checked too.
Error Membership::validate(model::MembershipChange& change) const {
  if (deps_.member.stopped()) return Error::kStopped;
  const MemberOptions& options = env_.options.members;
  if (adds(change) || change.kind == Kind::kUpdate) {
    const bool unknown =
        !adds(change) && find(deps_.slot.read()->members(), change.member) == nullptr;
    const Error invalid = unknown ? Error::kMemberNotFound : Error::kMemberBadURLs;
    if (change.peer_urls.empty()) return invalid;
    for (std::string& url : change.peer_urls) {
      if (options.read_url && !options.read_url(url)) return invalid;
    }
  }
  if (deps_.member.leaderless()) return Error::kMembersAreProcesses;
  if (!adds(change)) return Error::kNone;
  if (!options.make_id) return Error::kNoWayToMembers;
  std::ranges::sort(change.peer_urls);
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(env_.clock.wall().since_epoch);
  change.member = options.make_id(change.peer_urls, now.count());
  return Error::kNone;
}

void Membership::check_health(RequestPtr request, const backends::MembersView& view) {
  const model::MembershipChange& change = request->change;
  if (change.kind == Kind::kPromote) {
    if (!view.leads) return forward_promotion(std::move(request));
    const Error error = lags_behind(view, deps_.member.id(), change.member);
    if (error != Error::kNone) return reject(std::move(request), error);
  }
  if (env_.options.members.strict) {
    const std::vector<model::Member> members = deps_.slot.read()->members();
    const Error error =
        endangers_quorum({members, view, deps_.member.id(), env_.clock.now()}, change);
    if (error != Error::kNone) return reject(std::move(request), error);
  }
  deps_.barrier.wait([this, request = std::move(request), open = view.open](Error error) mutable {
    if (error != Error::kNone) return reject(std::move(request), error);
    propose(std::move(request), open);
  });
}

void Membership::forward_promotion(RequestPtr request) {
  const std::vector<model::Member> members = deps_.slot.read()->members();
  const model::Member* leader = find(members, deps_.log_state.leader().leader);
  if (leader == nullptr) return reject(std::move(request), Error::kNoLeader);
  const auto& forward = env_.options.members.promote_there;
  if (!forward || leader->id == deps_.member.id())
    return reject(std::move(request), Error::kNotLeader);
  const model::MembershipChange change = request->change;
  // The leader needs the client's token; a certificate cannot be forwarded.
  if (deps_.authorizer.required() && change.token.empty()) {
    return reject(std::move(request), Error::kNotLeader);
  }
  request->forwarded = true;
  forward(*leader, change, [this, request = std::move(request)](Error error) mutable {
    if (error != Error::kNone) return reject(std::move(request), error);
    // The response must list the members after the promotion.
    deps_.barrier.wait(
        [this, request = std::move(request)](Error) mutable { respond(std::move(request)); });
  });
}

void Membership::propose(RequestPtr request, bool open) {
  const model::MembershipChange& change = request->change;
  Error error = error_at_apply(change);
  const bool own = change.kind == Kind::kUpdate && change.member == deps_.member.id();
  if (error == Error::kNone && !open && !own) error = Error::kNoWayToMembers;
  if (error != Error::kNone) return reject(std::move(request), error);
  model::Command command = make_command(change);
  deps_.proposer.propose(
      std::move(command), [this, request = std::move(request)](model::Reply reply) mutable {
        if (reply.error == Error::kNone) return respond(std::move(request));
        // The log has refused it although there is a leader.
        const bool overtaken =
            reply.error == Error::kNoLeader && deps_.log_state.leader().has_leader();
        reject(std::move(request), overtaken ? Error::kChangeNotTaken : reply.error);
      });
}

Error Membership::error_at_apply(const model::MembershipChange& change) const {
  backends::Roster roster;
  for (model::Member& member : deps_.slot.read()->members()) {
    roster.members[member.id] = std::move(member);
  }
  const Error error = roster.change_membership(change, env_.options.members.max_learners);
  if (error != Error::kNone) return error;
  // Whatever --strict-reconfig-check says: an entry that removes the last voter ends every member.
  const bool votes =
      std::ranges::any_of(roster.members, [](const auto& each) { return !each.second.is_learner; });
  return votes || change.kind != Kind::kRemove ? Error::kNone : Error::kMemberNotEnoughStarted;
}

// The label is the text of etcd's internal error.
void Membership::count_rejected_promotion(Error error) {
  const std::string_view reason = error == Error::kMemberNotFound ? "membership: ID not found"
                                  : error == Error::kMemberNotLearner
                                      ? "membership: can only promote a learner member"
                                      : model::text_of(error);
  env_.registry
      .counter("etcd_server_learner_promote_failures", "Failed learner promotions.",
               {{"Reason", std::string(reason)}})
      .add();
}

void Membership::reject(RequestPtr request, Error error) {
  if (request->change.kind == Kind::kPromote && !request->forwarded)
    count_rejected_promotion(error);
  KEELSON_LOG(env_.logger, kWarn, "rejecting a membership change",
              {"change", name_of(request->change.kind)},
              {"member-id", base::hex_id(request->change.member.value())},
              {"error", model::text_of(error)});
  std::move(request->done)(model::MembersReply::failed(error));
}

void Membership::respond(RequestPtr request) {
  if (request->change.kind == Kind::kPromote && !request->forwarded) env_.metrics.promotions.add();
  model::MembersReply reply;
  reply.term = deps_.log.status().term;
  reply.members = deps_.slot.read()->members();
  if (adds(request->change)) {
    const model::MembershipChange& change = request->change;
    reply.added = {change.member, "", change.peer_urls, {}, change.kind == Kind::kAddLearner};
  }
  KEELSON_LOG(env_.logger, kInfo, "applied a membership change",
              {"change", name_of(request->change.kind)},
              {"member-id", base::hex_id(request->change.member.value())});
  std::move(request->done)(std::move(reply));
}

void Membership::move_leadership(MemberId to, base::Done<Error> done) {
  if (deps_.member.stopped()) return std::move(done)(Error::kStopped);
  if (deps_.member.leaderless()) {
    return std::move(done)(to == deps_.member.id() ? Error::kNone : Error::kMembersAreProcesses);
  }
  if (!deps_.log_state.leader().is_leader) return std::move(done)(Error::kNotLeader);
  const std::vector<model::Member> members = deps_.slot.read()->members();
  const model::Member* target = find(members, to);
  if (target == nullptr || target->is_learner) return std::move(done)(Error::kBadLeaderTransferee);
  backends::RaftMembership* raft = deps_.log.raft_membership();
  if (raft == nullptr)
    return std::move(done)(to == deps_.member.id() ? Error::kNone : Error::kBadLeaderTransferee);
  raft->move_leadership(to, [done = std::move(done)](Error error) mutable {
    std::move(done)(error == Error::kTimeout ? Error::kLeaderTransferTooLong : error);
  });
}

}  // namespace keelson::store
