#include "shim/cluster/promotion.h"

#include <string>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/text.h"
#include "backends/contract/formats/member_json.h"
#include "raft/peer/headers.h"
#include "raft/peer/responses.h"

namespace keelson::cluster {

namespace {
using model::Error;

constexpr std::string_view kPromotePath = "/members/promote/";
// etcd's texts between peers, which differ from those that clients get.
constexpr char kNotFound[] = "membership: ID not found";
constexpr char kNotLearner[] = "membership: can only promote a learner member";

base::HttpResponse promotion_response(const model::MembersReply& reply) {
  switch (reply.error) {
    case Error::kNone:
      break;
    case Error::kMemberNotFound:
      return peer::text_response(404, kNotFound);
    case Error::kMemberNotLearner:
      return peer::text_response(412, kNotLearner);
    case Error::kLearnerNotReady:
      return peer::text_response(412, std::string(model::text_of(reply.error)));
    default:
      return {
          500, {{"content-type", "application/json"}}, R"({"message":"Internal Server Error"})"};
  }
  std::string list;
  for (const model::Member& member : reply.members) {
    list += (list.empty() ? "[" : ",") + backends::member_to_json(member);
  }
  return {200, {{"content-type", "application/json"}}, list + "]\n"};
}

Error promotion_result(const base::HttpResult& result) {
  if (!result.error.empty()) return Error::kUnhealthy;
  switch (result.response.status) {
    case 200:
      return Error::kNone;
    case 404:
      return Error::kMemberNotFound;
    case 412: {
      const bool learner = result.response.body.find(kNotLearner) == std::string::npos;
      return learner ? Error::kLearnerNotReady : Error::kMemberNotLearner;
    }
    default:
      return Error::kUnhealthy;
  }
}
}  // namespace

base::HttpHandler promotion_handler(model::Store& store, model::Cluster& cluster,
                                    RequireRoot require_root) {
  return [&store, &cluster, check = std::move(require_root)](const base::HttpRequest& request,
                                                             auto respond) {
    if (!request.path.starts_with(kPromotePath)) {
      return respond(peer::text_response(404, "404 page not found"));
    }
    if (request.method != "POST") return respond(base::method_not_allowed("POST"));
    const std::string id = request.path.substr(kPromotePath.size());
    model::MembershipChange change;
    change.kind = model::MembershipChange::Kind::kPromote;
    const std::optional<uint64_t> number = base::parse_number<uint64_t>(id);
    if (!number) {
      return respond(peer::text_response(404, "member " + id + " not found in cluster"));
    }
    change.member = MemberId(*number);
    auto finish = [&cluster, respond](const model::MembersReply& reply) {
      base::HttpResponse response = promotion_response(reply);
      response.headers.emplace_back("x-etcd-cluster-id",
                                    base::hex_id(cluster.cluster_id().value()));
      respond(std::move(response));
    };
    // Never forwarded again: two members could take each other for the leader.
    if (store.status().leader != cluster.local_id()) {
      return finish(model::MembersReply::failed(Error::kNotLeader));
    }
    auto promote = [&cluster, change, finish](Error denied) {
      if (denied != Error::kNone) return finish(model::MembersReply::failed(denied));
      cluster.change_members(change, finish);
    };
    if (!store.auth_required()) return promote(Error::kNone);
    if (!check) return promote(Error::kPermissionDenied);
    check(std::string(base::header(request.headers, "authorization")), std::move(promote));
  };
}

void forward_promotion(const peer::Client& client, const model::Member& leader,
                       const model::MembershipChange& promotion, base::Done<Error> done) {
  peer::Request request;
  request.method = "POST";
  request.path = std::string(kPromotePath) + std::to_string(promotion.member.value());
  if (!promotion.token.empty()) request.headers.emplace_back("authorization", promotion.token);
  peer::request_with_failover(client, leader.peer_urls, std::move(request),
                              [done = std::move(done)](const base::HttpResult& result) mutable {
                                std::move(done)(promotion_result(result));
                              });
}

}  // namespace keelson::cluster
