#include "backends/engine/tables.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/wire.h"
#include "backends/member_json.h"

namespace keelson::engine {

namespace wire = base::wire;
using backends::Bucket;
using model::Error;

namespace {
bool decode_alarm(std::string_view bytes, model::AlarmMember& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.member = MemberId(reader.uint());
    if (reader.field() == 2) out.type = static_cast<model::AlarmType>(reader.int32());
  }
  return reader.ok();
}
}  // namespace

std::string encode_alarm(const model::AlarmMember& alarm) {
  std::string out;
  wire::append_uint(out, 1, alarm.member.value());
  wire::append_int(out, 2, static_cast<int64_t>(alarm.type));
  return out;
}

Tables::Tables() : auth(std::make_shared<const AuthState>(AuthState::initial())) {}

bool Tables::alarm_active(model::AlarmType type) const {
  return std::any_of(alarms.begin(), alarms.end(),
                     [type](const model::AlarmMember& alarm) { return alarm.type == type; });
}

bool Tables::change_alarm(const model::AlarmRequest& request,
                          std::vector<model::AlarmMember>& answer) {
  model::AlarmMember alarm{request.member, request.alarm};
  switch (request.action) {
    case model::AlarmAction::kGet:
      for (const model::AlarmMember& a : alarms) {
        if (request.alarm == model::AlarmType::kNone || a.type == request.alarm) {
          answer.push_back(a);
        }
      }
      return false;
    case model::AlarmAction::kActivate:
      if (request.alarm == model::AlarmType::kNone) return false;
      answer.push_back(alarm);
      return alarms.insert(alarm).second;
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
      for (const model::AlarmMember& alarm : alarms) rows[encode_alarm(alarm)] = "";
      break;
    case Bucket::kAuth:
    case Bucket::kAuthRoles:
    case Bucket::kAuthUsers:
      return auth->rows(bucket);
    case Bucket::kCluster:
      if (!cluster_version.empty()) rows["clusterVersion"] = cluster_version;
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

std::string Tables::take_row(Bucket bucket, std::string_view key, std::string_view value) {
  switch (bucket) {
    case Bucket::kAlarm: {
      model::AlarmMember alarm;
      if (!decode_alarm(key, alarm)) return "alarm row does not parse";
      alarms.insert(alarm);
      return "";
    }
    case Bucket::kCluster:
      if (key == "clusterVersion") {
        cluster_version = std::string(value);
      } else if (key == "downgrade") {
        downgrade = model::Downgrade{};
        if (!backends::downgrade_from_json(value, downgrade->enabled, downgrade->target)) {
          return "downgrade row does not parse";
        }
      }
      return "";
    case Bucket::kMembers:
    case Bucket::kMembersRemoved:
      return take_member_row(bucket, key, value);
    default:
      return "row of a bucket without table";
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
