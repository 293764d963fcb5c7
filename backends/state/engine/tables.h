// The small replicated tables: members, cluster version, alarms, the auth state and the logged
// settings. Published as one immutable value; a change copies it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/model/alarm_origin.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/roster.h"
#include "backends/state/engine/auth_state.h"

namespace keelson::engine {

struct Tables : backends::Roster {
  struct OrderAlarms {
    bool operator()(const model::AlarmMember& a, const model::AlarmMember& b) const {
      return a.member != b.member ? a.member < b.member : a.type < b.type;
    }
  };

  std::string cluster_version;
  std::optional<model::Downgrade> downgrade;
  std::string restored_from;  // see backends::kRestoredFromKey
  // Only NOSPACE alarms have a known origin.
  std::map<model::AlarmMember, model::AlarmOrigin, OrderAlarms> alarms;
  std::optional<model::SettingsRequest> settings;
  std::shared_ptr<const AuthState> auth;  // never null; shared because it may be large
  bool unchecked_writes =
      false;  // see backends/contract/formats/auth_rows.h; only while auth is enabled
  std::set<uint64_t> ignored_force_disable;  // see backends/contract/formats/auth_rows.h

  Tables();
  bool alarm_active(model::AlarmType type) const;

  // The alarms of the answer, or nothing to change: true when the tables changed.
  // REQUIRES: the command is an AlarmRequest.
  bool change_alarm(const model::Command& command, std::vector<model::AlarmMember>& answer);

  // True if the alarm is new, or its origin has changed.
  bool activate_alarm(const model::AlarmMember& alarm, std::string_view user);

  // All rows of one of the buckets that these tables hold, ascending.
  Rows rows(backends::Bucket bucket) const;
  // Loads a row of the alarm, cluster or member buckets. DataLoss if it is malformed.
  absl::Status take_row(backends::Bucket bucket, std::string_view key, std::string_view value);
  // etcd's raft ConfState as JSON; "" without members.
  std::string conf_state() const;
};

// AlarmMember as protobuf, which is also its row key.
std::string encode_alarm(const model::AlarmMember& alarm);

}  // namespace keelson::engine
