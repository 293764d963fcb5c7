// The fields of a file of fault rules, and its errors.
#include "shim/lab/rule_file.h"

#include <gmock/gmock.h>

#include <string>
#include <utility>

#include "tests/support/status.h"

namespace keelson::lab {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::StartsWith;

TEST(RuleFile, ReadsEveryField) {
  const Rules rules = parse_rule_file(R"yaml(seed: 7
rules:
  - name: slow
    action: delay
    duration: uniform(1ms, 2ms)
    resource: deployments.apps
    prefix: /registry/
    operations: [get, write]
    caller: alice
    probability: 0.25
    count: 3
    skip: 2
  - action: compact)yaml")
                          .value();
  EXPECT_EQ(rules.seed, 7U);
  ASSERT_EQ(rules.list.size(), 2U);
  const Rule& slow = rules.list[0];
  EXPECT_EQ(slow.name, "slow");
  EXPECT_EQ(slow.action, Action::kDelay);
  EXPECT_EQ(slow.resource, "deployments");
  EXPECT_EQ(slow.prefix, "/registry/");
  EXPECT_THAT(slow.operations, ElementsAre(Operation::kGet, Operation::kCreate, Operation::kUpdate,
                                           Operation::kDelete));
  EXPECT_EQ(slow.caller, "alice");
  EXPECT_EQ(slow.probability, 0.25);
  EXPECT_EQ(slow.count, 3U);
  EXPECT_EQ(slow.skip, 2U);
  EXPECT_EQ(rules.list[1].name, "line-13");
  EXPECT_EQ(rules.list[1].action, Action::kCompact);
}

TEST(RuleFile, AcceptsNoRulesAndTheFilesOfWindows) {
  EXPECT_THAT(parse_rule_file("rules: []").value().list, IsEmpty());
  EXPECT_EQ(parse_rule_file("\xEF\xBB\xBFrules:\r\n- action: end-watch\r\n").value().list.size(),
            1U);
}

TEST(RuleFile, ABadRuleIsRefusedWithItsLine) {
  const std::pair<std::string, std::string> cases[] = {
      {"action: explode", "line 3: action: expected delay, fail-before"},
      {"resource: pods", "line 3: the rule has no action"},
      {"action: delay", "line 3: delay needs a duration"},
      {"action: compact\n  duration: 1s", "line 3: compact takes no duration"},
      {"action: delay\n  duration: 10", "line 4: duration: expected a time with its unit"},
      {"action: delay\n  duration: -1s", "line 4: duration: expected"},
      {"action: delay\n  duration: uniform(2s, 1s)", "line 4: duration: expected the shorter"},
      {"action: delay\n  duration: normal(1s, 2s)", "line 4: duration: expected a time with"},
      {"action: fail-after\n  operations: read", "line 3: fail-after applies only to"},
      {"action: fail-before\n  operations: []", "line 4: operations: expected get, list"},
      {"action: fail-before\n  operations: [put]", "line 4: operations: expected get, list"},
      {"action: fail-before\n  resource: pod", "line 4: resource: expected the plural"},
      {"action: fail-before\n  resource: deployments.app", "line 4: resource: expected the plural"},
      {"action: fail-before\n  prefix: /registry/*", "line 4: prefix: expected the start"},
      {"action: fail-before\n  caller:", "line 4: caller: expected one value"},
      {"action: fail-before\n  probability: 5", "line 4: probability: expected a number"},
      {"action: fail-before\n  probability: nan", "line 4: probability: expected a number"},
      {"action: fail-before\n  count: 0", "line 4: count: expected a whole number"},
      {"action: fail-before\n  chance: 0.5", "line 4: chance: expected one of the fields"},
      {"action: fail-before\n  action: compact", "line 4: action is given twice"},
      {"action: fail-before\n  name: line-2", "line 3: another rule has the name line-2"},
      {"compact", "line 3: expected a rule"},
      {"action: compact\n\tcount: 1", "line 4: invalid YAML"}};
  for (const auto& [rule, error] : cases) {
    EXPECT_THAT(error_message(parse_rule_file("rules:\n- action: compact\n- " + rule + "\n")),
                StartsWith(error));
  }
}

TEST(RuleFile, AFileWithoutAListOfRulesIsRefused) {
  for (const char* text : {"", "# all gone\n", "rules:\n", "- action: compact\n", "seed: 1\n"})
    EXPECT_THAT(error_message(parse_rule_file(text)), testing::HasSubstr("rules: []")) << text;
  EXPECT_THAT(error_message(parse_rule_file("rules: []\nsede: 1\n")), StartsWith("line 2: sede"));
}

}  // namespace
}  // namespace keelson::lab
