// Every combination of the facts about a NOSPACE alarm. space_test.cc checks whole stores.
#include "backends/state/store/write/alarm_rule.h"

#include <gtest/gtest.h>

#include <set>
#include <string_view>
#include <vector>

namespace keelson::store {
namespace {

using model::AlarmOrigin;

std::vector<AlarmFacts> all_alarm_facts() {
  std::vector<AlarmFacts> out;
  for (const AlarmOrigin origin :
       {AlarmOrigin::kUnknown, AlarmOrigin::kMember, AlarmOrigin::kClient}) {
    for (unsigned bits = 0; bits < 64; ++bits) {
      const auto bit = [bits](unsigned n) { return (bits >> n & 1) != 0; };
      if (bit(0) && bit(1)) continue;  // a member is not absent to itself
      out.push_back({origin, bit(0), bit(1), bit(2), bit(3), bit(4), bit(5)});
    }
  }
  return out;
}

TEST(AlarmRule, AnAlarmEndsExactlyOnEvidence) {
  std::set<std::string_view> cases;
  for (const AlarmFacts& facts : all_alarm_facts()) {
    const AlarmVerdict verdict = judge_alarm(facts);
    cases.insert(verdict.name);
    const bool is_ours =
        facts.origin != AlarmOrigin::kClient && (facts.is_own || facts.member_is_absent);
    const bool has_evidence =
        facts.space_was_freed || (facts.origin == AlarmOrigin::kMember && facts.raiser_is_gone);
    const bool ends = is_ours && has_evidence && !facts.nearly_full;
    EXPECT_EQ(verdict.step == AlarmStep::kLeave, !is_ours) << verdict.name;
    EXPECT_EQ(verdict.step == AlarmStep::kHold, is_ours && !ends) << verdict.name;
    EXPECT_EQ(verdict.step == AlarmStep::kClearAtNextWrite,
              ends && facts.is_own && facts.sole_writer)
        << verdict.name;
  }
  EXPECT_EQ(cases.size(), 7u);
}

}  // namespace
}  // namespace keelson::store
