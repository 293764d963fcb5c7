#include "shim/rpc/cluster_service.h"

#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "api/proto/rpc.pb.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using ChangeKind = model::MembershipChange::Kind;
using transport::CallPtr;
namespace pb = etcdserverpb;

void copy_member(const model::Member& member, pb::Member& out) {
  out.set_id(member.id.value());
  out.set_name(member.name);
  for (const std::string& url : member.peer_urls) out.add_peerurls(url);
  for (const std::string& url : member.client_urls) out.add_clienturls(url);
  out.set_islearner(member.is_learner);
}

// Every response of this service lists all members. As in etcd, its header has no revision.
template <class Response>
Response members_response(const ServiceContext& context, Term term,
                          const std::vector<model::Member>& members) {
  auto response = make_response<Response>(context, 0, term);
  for (const model::Member& member : members) copy_member(member, *response.add_members());
  return response;
}

void member_list(ServiceContext& context, CallPtr call, const pb::MemberListRequest& request) {
  auto list = [&context, call = std::move(call)](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    const Term term = context.store.status().term;
    respond(*call,
            members_response<pb::MemberListResponse>(context, term, context.cluster.members()));
  };
  if (!request.linearizable()) return list(Error::kNone);
  context.store.read_barrier(std::move(list));
}

template <class Response>
void change_members(ServiceContext& context, CallPtr call, ChangeKind kind, MemberId member,
                    const google::protobuf::RepeatedPtrField<std::string>& peer_urls = {}) {
  model::MembershipChange change;
  change.kind = kind;
  change.member = member;
  if (kind == ChangeKind::kPromote) change.token = credentials_of(*call).token.value_or("");
  change.peer_urls.assign(peer_urls.begin(), peer_urls.end());
  context.cluster.change_members(
      std::move(change), [&context, call = std::move(call)](const model::MembersReply& reply) {
        if (reply.error != Error::kNone) return fail(*call, reply.error);
        auto response = members_response<Response>(context, reply.term, reply.members);
        if constexpr (std::is_same_v<Response, pb::MemberAddResponse>) {
          copy_member(reply.added, *response.mutable_member());
        }
        respond(*call, response);
      });
}

void member_add(ServiceContext& context, CallPtr call, const pb::MemberAddRequest& request) {
  const ChangeKind kind = request.islearner() ? ChangeKind::kAddLearner : ChangeKind::kAdd;
  change_members<pb::MemberAddResponse>(context, std::move(call), kind, MemberId(),
                                        request.peerurls());
}

void member_remove(ServiceContext& context, CallPtr call, const pb::MemberRemoveRequest& request) {
  change_members<pb::MemberRemoveResponse>(context, std::move(call), ChangeKind::kRemove,
                                           MemberId(request.id()));
}

void member_update(ServiceContext& context, CallPtr call, const pb::MemberUpdateRequest& request) {
  change_members<pb::MemberUpdateResponse>(context, std::move(call), ChangeKind::kUpdate,
                                           MemberId(request.id()), request.peerurls());
}

void member_promote(ServiceContext& context, CallPtr call,
                    const pb::MemberPromoteRequest& request) {
  change_members<pb::MemberPromoteResponse>(context, std::move(call), ChangeKind::kPromote,
                                            MemberId(request.id()));
}
}  // namespace

void add_cluster_methods(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.Cluster/MemberList", typed<member_list>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberAdd", typed<member_add>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberRemove", typed<member_remove>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberUpdate", typed<member_update>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberPromote", typed<member_promote>);
}

}  // namespace keelson::rpc
