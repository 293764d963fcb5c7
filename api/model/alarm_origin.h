// Who has raised a NOSPACE alarm, which decides whether it may end by itself. Pure.
//
// The origin is told by the user in the header of the entry that activates the alarm. etcd and
// older releases ignore that user, and so apply the entry alike. See
// docs/formats/extension_commands.md.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "api/base/ids.h"

namespace keelson::model {

// Ascending by how long the alarm lasts. An alarm that is raised again keeps the greater origin.
enum class AlarmOrigin : uint8_t {
  kMember,   // a member that has run out of space
  kUnknown,  // etcd or an older release, for itself or for an anonymous client
  kClient,   // a client, to freeze writes
};

// The active NOSPACE alarms, by the member that they name.
using SpaceAlarms = std::map<MemberId, AlarmOrigin>;

// The users that stand for a member, and for a client that has not logged in.
inline constexpr std::string_view kAlarmOfMemberUser = "keelson member out of space";
inline constexpr std::string_view kAlarmOfAnonymousUser = "keelson anonymous client";

constexpr AlarmOrigin alarm_origin_of(std::string_view user) {
  if (user.empty()) return AlarmOrigin::kUnknown;
  return user == kAlarmOfMemberUser ? AlarmOrigin::kMember : AlarmOrigin::kClient;
}

}  // namespace keelson::model
