#include "backends/state/store/write/alarm_rule.h"

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::store {
namespace {

bool raised_by_client(const AlarmFacts& facts) {
  return facts.origin == model::AlarmOrigin::kClient;
}

bool origin_is_unknown(const AlarmFacts& facts) {
  return facts.origin == model::AlarmOrigin::kUnknown;
}

constexpr base::Case<AlarmFacts, AlarmStep> kAlarmCases[] = {
    // An operator may have raised it to stop all writes.
    {"a client's", {raised_by_client}, AlarmStep::kLeave},
    // That member has limits of its own.
    {"a present member's",
     {base::unless(&AlarmFacts::is_own), base::unless(&AlarmFacts::member_is_absent)},
     AlarmStep::kLeave},
    // The next few writes would raise it again.
    {"nearly full", {&AlarmFacts::nearly_full}, AlarmStep::kHold},
    // It may be a client's, so only a lack of space that has ended is evidence.
    {"of unknown origin",
     {origin_is_unknown, base::unless(&AlarmFacts::space_was_freed)},
     AlarmStep::kHold},
    // A request that is too large for a half-full store would raise it over and over.
    {"nothing has changed",
     {base::unless(&AlarmFacts::space_was_freed), base::unless(&AlarmFacts::raiser_is_gone)},
     AlarmStep::kHold},
    // Scripts for etcd compact, defragment, and then expect `alarm disarm` to report the alarm.
    {"a script may disarm it",
     {&AlarmFacts::is_own, &AlarmFacts::sole_writer},
     AlarmStep::kClearAtNextWrite},
    {"obsolete", {base::otherwise}, AlarmStep::kClear},
};

}  // namespace

AlarmVerdict judge_alarm(const AlarmFacts& facts) {
  KEELSON_CHECK(!facts.is_own || !facts.member_is_absent, "a member is not absent to itself");
  const auto& chosen = base::select_case(kAlarmCases, facts);
  return {chosen.name, chosen.outcome};
}

}  // namespace keelson::store
