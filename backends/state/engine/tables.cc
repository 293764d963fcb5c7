#include "backends/state/engine/tables.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/proto/stored.pb.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/contract/formats/member_json.h"
#include "backends/contract/formats/restored_from.h"
#include "backends/state/engine/parse_row.h"

namespace keelson::engine {

using backends::Bucket;
using model::Error;

namespace {

// The values of an alarm's row. etcd and older releases write an empty one, and read none.
constexpr std::string_view kRaisedByMember = "member", kRaisedByClient = "client";

std::string_view encode_origin(model::AlarmOrigin origin) {
  if (origin == model::AlarmOrigin::kUnknown) return "";
  return origin == model::AlarmOrigin::kMember ? kRaisedByMember : kRaisedByClient;
}

model::AlarmOrigin decode_origin(std::string_view value) {
  if (value == kRaisedByMember) return model::AlarmOrigin::kMember;
  return value == kRaisedByClient ? model::AlarmOrigin::kClient : model::AlarmOrigin::kUnknown;
}

}  // namespace

std::string encode_alarm(const model::AlarmMember& alarm) {
  storedpb::Alarm row;
  row.set_member_id(alarm.member.value());
  row.set_type(static_cast<int32_t>(alarm.type));
  return row.SerializeAsString();
}

Tables::Tables() : auth(std::make_shared<const AuthState>(AuthState::initial())) {}

bool Tables::alarm_active(model::AlarmType type) const {
  return std::any_of(alarms.begin(), alarms.end(),
                     [type](const auto& alarm) { return alarm.first.type == type; });
}

bool Tables::activate_alarm(const model::AlarmMember& alarm, std::string_view user) {
  const model::AlarmOrigin origin = alarm.type == model::AlarmType::kNoSpace
                                        ? model::alarm_origin_of(user)
                                        : model::AlarmOrigin::kUnknown;
  const auto [active, added] = alarms.emplace(alarm, origin);
  if (origin <= active->second) return added;
  active->second = origin;
  return true;
}

bool Tables::change_alarm(const model::Command& command, std::vector<model::AlarmMember>& answer) {
  const auto& request = std::get<model::AlarmRequest>(command.body);
  model::AlarmMember alarm{request.member, request.alarm};
  switch (request.action) {
    case model::AlarmAction::kGet:
      for (const auto& [a, origin] : alarms) {
        if (request.alarm == model::AlarmType::kNone || a.type == request.alarm) {
          answer.push_back(a);
        }
      }
      return command.caller.user == backends::kIgnoreForceDisableUser &&
             ignored_force_disable.insert(command.caller.auth_revision).second;
    case model::AlarmAction::kActivate:
      if (request.alarm == model::AlarmType::kNone) return false;
      answer.push_back(alarm);
      return activate_alarm(alarm, command.caller.user);
    case model::AlarmAction::kDeactivate:
      if (alarms.erase(alarm) == 0) return false;
      answer.push_back(alarm);
      return true;
  }
  return false;
}

Rows Tables::rows(Bucket bucket) const {
  Rows rows;
  switch (bucket) {
    case Bucket::kAlarm:
      for (const auto& [alarm, origin] : alarms) rows[encode_alarm(alarm)] = encode_origin(origin);
      break;
    case Bucket::kAuth:
    case Bucket::kAuthRoles:
    case Bucket::kAuthUsers:
      return auth->rows(bucket);
    case Bucket::kCluster:
      if (!cluster_version.empty()) rows["clusterVersion"] = cluster_version;
      if (!restored_from.empty()) rows[std::string(backends::kRestoredFromKey)] = restored_from;
      if (downgrade)
        rows["downgrade"] = backends::downgrade_to_json(downgrade->enabled, downgrade->target);
      break;
    case Bucket::kMembers:
      for (const auto& [id, member] : members) {
        rows[base::hex_id(id.value())] = backends::member_to_json(member);
      }
      break;
    case Bucket::kMembersRemoved:
      for (MemberId id : removed) rows[base::hex_id(id.value())] = "removed";
      break;
    case Bucket::kKey:
    case Bucket::kLease:
    case Bucket::kMeta:
      break;
  }
  return rows;
}

absl::Status Tables::take_row(Bucket bucket, std::string_view key, std::string_view value) {
  switch (bucket) {
    case Bucket::kAlarm: {
      storedpb::Alarm row;
      if (!parse_row(key, row)) return corrupt_row(bucket, "cannot parse the key");
      const auto type = static_cast<model::AlarmType>(row.type());
      alarms[{MemberId(row.member_id()), type}] = decode_origin(value);
      return absl::OkStatus();
    }
    case Bucket::kCluster:
      if (key == "clusterVersion") {
        cluster_version = std::string(value);
      } else if (key == backends::kRestoredFromKey) {
        restored_from = std::string(value);
      } else if (key == "downgrade") {
        downgrade = model::Downgrade{};
        if (!backends::downgrade_from_json(value, downgrade->enabled, downgrade->target)) {
          return corrupt_row(bucket, "cannot parse the downgrade status");
        }
      }
      return absl::OkStatus();
    case Bucket::kMembers:
    case Bucket::kMembersRemoved:
      return take_member_row(bucket, key, value);
    default:
      KEELSON_CHECK(false, "the bucket has no table");
      return absl::OkStatus();
  }
}

std::string Tables::conf_state() const {
  if (members.empty()) return "";
  std::string voters;
  std::string learners;
  for (const auto& [id, member] : members) {
    std::string& list = member.is_learner ? learners : voters;
    if (!list.empty()) list += ',';
    list += std::to_string(id.value());
  }
  std::string out = "{";
  if (!voters.empty()) out += "\"voters\":[" + voters + "],";
  if (!learners.empty()) out += "\"learners\":[" + learners + "],";
  return out + "\"auto_leave\":false}";
}

}  // namespace keelson::engine
