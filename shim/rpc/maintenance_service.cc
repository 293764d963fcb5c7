#include "shim/rpc/maintenance_service.h"

#include <string>
#include <utility>

#include "api/model/alarm_origin.h"
#include "api/proto/rpc.pb.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/downgrade_method.h"
#include "shim/rpc/snapshot_stream.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using transport::CallPtr;
namespace pb = etcdserverpb;

// Lists the alarms of one type, or all for NONE.
void list_alarms(ServiceContext& context, transport::Call& call, model::AlarmType type) {
  const model::StoreStatus status = context.store.status();
  auto response = make_response<pb::AlarmResponse>(context, status.revision, status.term);
  for (const model::AlarmMember& alarm : status.alarms) {
    if (type != model::AlarmType::kNone && alarm.type != type) continue;
    pb::AlarmMember& listed = *response.add_alarms();
    listed.set_memberid(alarm.member.value());
    listed.set_alarm(static_cast<pb::AlarmType>(alarm.type));
  }
  respond(call, response);
}

// GET is answered after a barrier and writes nothing to the log. An unknown action, which ends an
// etcd process, is an error here.
void alarm(ServiceContext& context, CallPtr call, const pb::AlarmRequest& request,
           const auth::Identity& identity) {
  if (request.action() != pb::AlarmRequest::GET) {
    const Error denied = identify(context, *call, auth::Requirement::kRoot).error;
    if (denied != Error::kNone) return fail(*call, denied);
  }
  if (!pb::AlarmRequest::AlarmAction_IsValid(request.action())) {
    return fail(*call, Error::kUnknownAlarmAction);
  }
  const auto type = static_cast<model::AlarmType>(request.alarm());
  if (request.action() == pb::AlarmRequest::GET) {
    return context.store.read_barrier([&context, call, type](Error error) {
      if (error != Error::kNone) return fail(*call, error);
      list_alarms(context, *call, type);
    });
  }
  model::Command command;
  command.body = model::AlarmRequest{static_cast<model::AlarmAction>(request.action()),
                                     MemberId(request.memberid()), type};
  init_command(command, call, identity, "");
  if (command.caller.user.empty()) command.caller.user = model::kAlarmOfAnonymousUser;
  context.store.propose(std::move(command), [&context, call](model::Reply reply) {
    answer(*call, context, std::move(reply));
  });
}

// etcd's text of an alarm in Status.errors.
std::string describe(const model::AlarmMember& alarm) {
  std::string out;
  if (alarm.member.value() != 0) out = "memberID:" + std::to_string(alarm.member.value()) + " ";
  if (alarm.type == model::AlarmType::kNoSpace) out += " alarm:NOSPACE";
  if (alarm.type == model::AlarmType::kCorrupt) out += " alarm:CORRUPT";
  return out;
}

void status(ServiceContext& context, CallPtr call, const pb::StatusRequest&) {
  const model::StoreStatus now = context.store.status();
  auto response = make_response<pb::StatusResponse>(context, now.revision, now.term);
  response.set_version(context.status_version);
  response.set_storageversion(now.storage_version);
  response.set_dbsize(now.db_size);
  response.set_dbsizeinuse(now.db_size_in_use);
  response.set_dbsizequota(now.db_size_quota);
  response.set_leader(now.leader.value());
  response.set_islearner(now.is_learner);
  response.set_raftindex(now.committed.value());
  response.set_raftterm(now.term.value());
  response.set_raftappliedindex(now.applied.value());
  if (now.leader == MemberId()) response.add_errors(std::string(text_of(Error::kNoLeader)));
  for (const model::AlarmMember& member : now.alarms) {
    if (const std::string text = describe(member); !text.empty()) response.add_errors(text);
  }
  for (const std::string& error : now.errors) response.add_errors(error);
  const model::Downgrade state = context.cluster.downgrade();
  pb::DowngradeInfo& info = *response.mutable_downgradeinfo();  // present even if empty
  info.set_enabled(state.enabled);
  if (state.enabled) info.set_targetversion(state.target);
  respond(*call, response);
}

// As in etcd, the response has no header.
void defragment(ServiceContext& context, CallPtr call, const pb::DefragmentRequest&) {
  context.store.defragment([call = std::move(call)](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    respond(*call, pb::DefragmentResponse());
  });
}

// As in etcd, the response has no header.
void move_leader(ServiceContext& context, CallPtr call, const pb::MoveLeaderRequest& request) {
  const MemberId target(request.targetid());
  context.cluster.move_leadership(target, [call = std::move(call)](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    respond(*call, pb::MoveLeaderResponse());
  });
}

void hash(ServiceContext& context, CallPtr call, const pb::HashRequest&) {
  context.store.hash([&context, call = std::move(call)](model::HashReply reply) {
    if (reply.error != Error::kNone) return fail(*call, reply.error);
    auto response = make_response<pb::HashResponse>(context, reply.revision, reply.term);
    response.set_hash(reply.hash);
    respond(*call, response);
  });
}

void hash_kv(ServiceContext& context, CallPtr call, const pb::HashKVRequest& request) {
  context.store.hash_kv(
      request.revision(), [&context, call = std::move(call)](model::HashReply reply) {
        if (reply.error != Error::kNone) return fail(*call, reply.error);
        auto response = make_response<pb::HashKVResponse>(context, reply.revision, reply.term);
        response.set_hash(reply.hash);
        response.set_compact_revision(reply.compact_revision);
        response.set_hash_revision(reply.hash_revision);
        respond(*call, response);
      });
}
}  // namespace

void add_maintenance_methods(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.Maintenance/Alarm", typed<alarm>);
  add_unary(table, context, "/etcdserverpb.Maintenance/Status", typed<status>);
  add_unary(table, context, "/etcdserverpb.Maintenance/Defragment", typed<defragment>);
  add_unary(table, context, "/etcdserverpb.Maintenance/Hash", typed<hash>);
  add_unary(table, context, "/etcdserverpb.Maintenance/HashKV", typed<hash_kv>);
  add_unary(table, context, "/etcdserverpb.Maintenance/MoveLeader", typed<move_leader>);
  add_downgrade_method(table, context);
  add_snapshot_method(table, context);
}

}  // namespace keelson::rpc
