#include "shim/rpc/cluster_service.h"

#include <string>
#include <utility>
#include <vector>

#include "api/base/utf8.h"
#include "api/base/wire.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using ChangeKind = model::MembershipChange::Kind;
using transport::CallPtr;
namespace wire = base::wire;

// Member{ID 1, name 2, peerURLs 3, clientURLs 4, isLearner 5}.
std::string encode(const model::Member& member) {
  std::string out;
  wire::append_uint(out, 1, member.id.value());
  wire::append_bytes(out, 2, member.name);
  for (const std::string& url : member.peer_urls) wire::append_message(out, 3, url);
  for (const std::string& url : member.client_urls) wire::append_message(out, 4, url);
  wire::append_bool(out, 5, member.is_learner);
  return out;
}

// Every answer begins with a header, from which etcd leaves the revision out, and ends with the
// whole list, as field 2 or, behind the member that was added, 3.
void answer_members(ServiceContext& context, transport::Call& call,
                    const model::MembersReply& reply, ChangeKind kind = ChangeKind::kUpdate) {
  std::string out;
  append_header(out, context, 0, reply.term);
  const bool adds = kind == ChangeKind::kAdd || kind == ChangeKind::kAddLearner;
  if (adds) wire::append_message(out, 2, encode(reply.added));
  for (const model::Member& member : reply.members) {
    wire::append_message(out, adds ? 3 : 2, encode(member));
  }
  answer_bytes(call, std::move(out));
}

void answer_list(ServiceContext& context, transport::Call& call) {
  model::MembersReply reply;
  reply.term = context.store.status().term;
  reply.members = context.cluster.members();
  answer_members(context, call, reply);
}

// MemberListRequest{linearizable 1}.
void member_list(ServiceContext& context, CallPtr call, std::string message) {
  bool linearizable = false;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) linearizable = reader.boolean();
  }
  if (!reader.ok()) return fail(*call, Error::kMalformedRequest);
  if (!linearizable) return answer_list(context, *call);
  context.store.read_barrier([&context, call = std::move(call)](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    answer_list(context, *call);
  });
}

void change(ServiceContext& context, CallPtr call, model::MembershipChange change) {
  for (const std::string& url : change.peer_urls) {
    if (!base::is_utf8(url)) return fail(*call, Error::kRequestNotUtf8);
  }
  const ChangeKind kind = change.kind;
  context.cluster.change_members(
      std::move(change), [&context, kind, call = std::move(call)](model::MembersReply reply) {
        if (reply.error != Error::kNone) return fail(*call, reply.error);
        answer_members(context, *call, reply, kind);
      });
}

// MemberAddRequest{peerURLs 1, isLearner 2}.
void member_add(ServiceContext& context, CallPtr call, std::string message) {
  model::MembershipChange out;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.peer_urls.emplace_back(reader.bytes());
    if (reader.field() == 2)
      out.kind = reader.boolean() ? ChangeKind::kAddLearner : ChangeKind::kAdd;
  }
  if (!reader.ok()) return fail(*call, Error::kMalformedRequest);
  change(context, std::move(call), std::move(out));
}

// MemberRemoveRequest, MemberUpdateRequest and MemberPromoteRequest{ID 1, peerURLs 2}, of which
// only an update has the URLs.
template <ChangeKind kKind>
void member_change(ServiceContext& context, CallPtr call, std::string message) {
  model::MembershipChange out;
  out.kind = kKind;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.member = MemberId(reader.uint());
    if (reader.field() == 2 && kKind == ChangeKind::kUpdate)
      out.peer_urls.emplace_back(reader.bytes());
  }
  if (!reader.ok()) return fail(*call, Error::kMalformedRequest);
  change(context, std::move(call), std::move(out));
}
}  // namespace

void add_cluster_methods(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.Cluster/MemberList", member_list);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberAdd", member_add);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberRemove",
            member_change<ChangeKind::kRemove>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberUpdate",
            member_change<ChangeKind::kUpdate>);
  add_unary(table, context, "/etcdserverpb.Cluster/MemberPromote",
            member_change<ChangeKind::kPromote>);
}

}  // namespace keelson::rpc
