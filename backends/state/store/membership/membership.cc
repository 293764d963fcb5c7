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

Membership::Membership(Common& common, Reads& reads, Propose propose)
    : common_(common), reads_(reads), propose_(std::move(propose)) {}

void Membership::change(model::MembershipChange change, base::Done<model::MembersReply> done) {
  auto request = std::make_unique<Request>(Request{std::move(change), std::move(done)});
  if (Error error = read(request->change); error != Error::kNone) {
    return refuse(std::move(request), error);
  }
  if (common_.raft == nullptr)
    return judge(std::move(request), {false, true, {}, {{common_.self(), Index(1)}}});
  common_.raft->view_members(
      [this, request = std::move(request)](const backends::MembersView& view) mutable {
        judge(std::move(request), view);
      });
}

// etcd checks the URLs of a new member only. Those of an update end each member that has to connect
// there, so they have to be right, too.
Error Membership::read(model::MembershipChange& change) const {
  if (common_.stopped) return Error::kStopped;
  const MemberOptions& options = common_.options.members;
  if (adds(change) || change.kind == Kind::kUpdate) {
    const bool unknown =
        !adds(change) && find(common_.slot.read()->members(), change.member) == nullptr;
    const Error invalid = unknown ? Error::kMemberNotFound : Error::kMemberBadURLs;
    if (change.peer_urls.empty()) return invalid;
    for (std::string& url : change.peer_urls) {
      if (options.read_url && !options.read_url(url)) return invalid;
    }
  }
  if (common_.leaderless) return Error::kMembersAreProcesses;
  if (!adds(change)) return Error::kNone;
  if (!options.make_id) return Error::kNoWayToMembers;
  std::ranges::sort(change.peer_urls);
  const auto now =
      std::chrono::duration_cast<std::chrono::seconds>(common_.parts.clock.wall().since_epoch);
  change.member = options.make_id(change.peer_urls, now.count());
  return Error::kNone;
}

void Membership::judge(RequestPtr request, const backends::MembersView& view) {
  const model::MembershipChange& change = request->change;
  if (change.kind == Kind::kPromote) {
    if (!view.leads) return promote_there(std::move(request));
    const Error error = lags_behind(view, common_.self(), change.member);
    if (error != Error::kNone) return refuse(std::move(request), error);
  }
  if (common_.options.members.strict) {
    const std::vector<model::Member> members = common_.slot.read()->members();
    const Error error =
        endangers_quorum({members, view, common_.self(), common_.parts.clock.now()}, change);
    if (error != Error::kNone) return refuse(std::move(request), error);
  }
  reads_.barrier([this, request = std::move(request), open = view.open](Error error) mutable {
    if (error != Error::kNone) return refuse(std::move(request), error);
    propose(std::move(request), open);
  });
}

void Membership::promote_there(RequestPtr request) {
  const std::vector<model::Member> members = common_.slot.read()->members();
  const model::Member* leader = find(members, common_.log_state.leader().leader);
  if (leader == nullptr) return refuse(std::move(request), Error::kNoLeader);
  const auto& ask = common_.options.members.promote_there;
  if (!ask || leader->id == common_.self()) return refuse(std::move(request), Error::kNotLeader);
  const model::MembershipChange change = request->change;
  // The leader needs the client's token; a certificate cannot be forwarded.
  if (common_.auth_required && change.token.empty()) {
    return refuse(std::move(request), Error::kNotLeader);
  }
  request->sent_on = true;
  ask(*leader, change, [this, request = std::move(request)](Error error) mutable {
    if (error != Error::kNone) return refuse(std::move(request), error);
    // The answer has the members as they are after it.
    reads_.barrier(
        [this, request = std::move(request)](Error) mutable { answer(std::move(request)); });
  });
}

void Membership::propose(RequestPtr request, bool open) {
  const model::MembershipChange& change = request->change;
  Error error = would_refuse(change);
  const bool own = change.kind == Kind::kUpdate && change.member == common_.self();
  if (error == Error::kNone && !open && !own) error = Error::kNoWayToMembers;
  if (error != Error::kNone) return refuse(std::move(request), error);
  model::Command command;
  command.body = change;
  propose_(std::move(command), [this, request = std::move(request)](model::Reply reply) mutable {
    if (reply.error == Error::kNone) return answer(std::move(request));
    // The log has surely not taken it, though somebody leads.
    const bool overtaken =
        reply.error == Error::kNoLeader && common_.log_state.leader().has_leader();
    refuse(std::move(request), overtaken ? Error::kChangeNotTaken : reply.error);
  });
}

Error Membership::would_refuse(const model::MembershipChange& change) const {
  backends::Roster roster;
  for (model::Member& member : common_.slot.read()->members()) {
    roster.members[member.id] = std::move(member);
  }
  const Error error = roster.change_membership(change, common_.options.members.max_learners);
  if (error != Error::kNone) return error;
  // Whatever --strict-reconfig-check says: an entry that removes the last voter ends every member.
  const bool votes =
      std::ranges::any_of(roster.members, [](const auto& each) { return !each.second.is_learner; });
  return votes || change.kind != Kind::kRemove ? Error::kNone : Error::kMemberNotEnoughStarted;
}

// By etcd's words within the server.
void Membership::count_refused_promotion(Error error) {
  const std::string_view reason = error == Error::kMemberNotFound ? "membership: ID not found"
                                  : error == Error::kMemberNotLearner
                                      ? "membership: can only promote a learner member"
                                      : model::text_of(error);
  common_.parts.metrics
      .counter("etcd_server_learner_promote_failures", "Failed learner promotions.",
               {{"Reason", std::string(reason)}})
      .add();
}

void Membership::refuse(RequestPtr request, Error error) {
  if (request->change.kind == Kind::kPromote && !request->sent_on) count_refused_promotion(error);
  KEELSON_LOG(common_.parts.logger, kWarn, "rejecting a membership change",
              {"change", name_of(request->change.kind)},
              {"member-id", base::hex_id(request->change.member.value())},
              {"error", model::text_of(error)});
  std::move(request->done)(model::MembersReply::failed(error));
}

void Membership::answer(RequestPtr request) {
  if (request->change.kind == Kind::kPromote && !request->sent_on) common_.metrics.promotions.add();
  model::MembersReply reply;
  reply.term = common_.parts.log.status().term;
  reply.members = common_.slot.read()->members();
  if (adds(request->change)) {
    const model::MembershipChange& change = request->change;
    reply.added = {change.member, "", change.peer_urls, {}, change.kind == Kind::kAddLearner};
  }
  KEELSON_LOG(common_.parts.logger, kInfo, "applied a membership change",
              {"change", name_of(request->change.kind)},
              {"member-id", base::hex_id(request->change.member.value())});
  std::move(request->done)(std::move(reply));
}

void Membership::move_leadership(MemberId to, base::Done<Error> done) {
  if (common_.stopped) return std::move(done)(Error::kStopped);
  if (common_.leaderless) {
    return std::move(done)(to == common_.self() ? Error::kNone : Error::kMembersAreProcesses);
  }
  if (!common_.log_state.leader().is_leader) return std::move(done)(Error::kNotLeader);
  const std::vector<model::Member> members = common_.slot.read()->members();
  const model::Member* target = find(members, to);
  if (target == nullptr || target->is_learner) return std::move(done)(Error::kBadLeaderTransferee);
  if (common_.raft == nullptr)
    return std::move(done)(to == common_.self() ? Error::kNone : Error::kBadLeaderTransferee);
  common_.raft->move_leadership(to, [done = std::move(done)](Error error) mutable {
    std::move(done)(error == Error::kTimeout ? Error::kLeaderTransferTooLong : error);
  });
}

}  // namespace keelson::store
