// Decides whether a NOSPACE alarm ends without `alarm disarm`. The cases are a table in
// alarm_rule.cc, and quota.h gathers the facts. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "api/model/alarm_origin.h"

namespace keelson::store {

// What a process knows about one alarm.
struct AlarmFacts {
  model::AlarmOrigin origin = model::AlarmOrigin::kUnknown;
  bool is_own = false;
  bool member_is_absent = false;  // the alarm is of another member, which cannot clear it
  bool raiser_is_gone = false;    // the alarm is older than this process, or of an absent peer
  bool nearly_full = false;       // less than a tenth of one of this process's limits is free
  bool space_was_freed = false;   // the data has shrunk since this process saw the store full
  bool sole_writer = false;       // this process sees every write before the log does
};

enum class AlarmStep : uint8_t {
  kLeave,  // it is not this process's to clear
  kHold,
  kClearAtNextWrite,  // or after a while
  kClear,
};

struct AlarmVerdict {
  std::string_view name;  // of the case
  AlarmStep step = AlarmStep::kLeave;
};

AlarmVerdict judge_alarm(const AlarmFacts& facts);

}  // namespace keelson::store
