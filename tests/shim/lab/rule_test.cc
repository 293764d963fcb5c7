// What a rule selects, when it fires, and how long its delays are.
#include "shim/lab/rule.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <string>
#include <vector>

#include "shim/lab/rule_file.h"

namespace keelson::lab {
namespace {

using testing::ElementsAre;

Rule rule_with(const std::string& fields) {
  return parse_rule_file("rules: [{" + fields + "}]").value().list.at(0);
}

bool selects(const std::string& selectors, Operation operation, const std::string& key) {
  const Subject subject{{{operation, key}}, {"alice", "apiserver", "10.0.0.1"}};
  return rule_with("action: fail-before, " + selectors).select(subject) != nullptr;
}

TEST(Rule, SelectsAResourceWhereverKubernetesKeepsIt) {
  const auto has = [](const std::string& resource, const std::string& key) {
    return selects("resource: " + resource, Operation::kGet, key);
  };
  EXPECT_TRUE(has("pods", "/registry/pods/shop/web"));
  EXPECT_TRUE(has("pods", "/registry/pods/"));
  EXPECT_TRUE(has("pods", "/tenant-a/pods/shop/web"));
  EXPECT_TRUE(has("nodes", "/registry/minions/node-1"));
  EXPECT_TRUE(has("services", "/registry/services/specs/shop/web"));
  EXPECT_TRUE(has("widgets.example.com", "/registry/example.com/widgets/shop/a"));
  EXPECT_FALSE(has("pods", "/registry/podtemplates/shop/web"));
  EXPECT_FALSE(has("pods", "/registry/secrets/pods/web"));
  EXPECT_FALSE(has("services", "/registry/services/endpoints/shop/web"));
  EXPECT_FALSE(has("widgets.example.com", "/registry/example.org/widgets/shop/a"));
}

TEST(Rule, AllItsSelectorsMustMatch) {
  const std::string selectors = "prefix: /a/, operations: write, caller: ";
  for (const std::string caller : {"alice", "apiserver", "10.0.0.1"})
    EXPECT_TRUE(selects(selectors + caller, Operation::kDelete, "/a/b")) << caller;
  EXPECT_FALSE(selects(selectors + "bob", Operation::kDelete, "/a/b"));
  EXPECT_FALSE(selects(selectors + "alice", Operation::kList, "/a/b"));
  EXPECT_FALSE(selects(selectors + "alice", Operation::kDelete, "/ab"));
}

TEST(Rule, ACompactionDoesNotCauseAnother) {
  const Subject subject{{{Operation::kUpdate, std::string(kCompactRevisionKey)}}, {}};
  EXPECT_EQ(rule_with("action: compact").select(subject), nullptr);
  EXPECT_NE(rule_with("action: end-watch").select(subject), nullptr);
}

std::vector<int> faults_among(int subjects, const std::string& fields, uint64_t seed) {
  const Rule rule = rule_with("action: fail-before, " + fields);
  Trigger trigger(seed);
  std::vector<int> faults;
  for (int i = 0; i < subjects; ++i) {
    if (trigger.next(rule)) faults.push_back(i);
  }
  return faults;
}

TEST(Trigger, SkipsAndThenCounts) {
  EXPECT_THAT(faults_among(10, "skip: 2, count: 3", 1), ElementsAre(2, 3, 4));
  EXPECT_EQ(faults_among(1000, "probability: 0.5, count: 3", 1).size(), 3U);
}

TEST(Trigger, TheSeedDecidesWhichShareFails) {
  const std::vector<int> faults = faults_among(10'000, "probability: 0.1", 1);
  EXPECT_NEAR(static_cast<double>(faults.size()), 1000, 120);
  EXPECT_EQ(faults, faults_among(10'000, "probability: 0.1", 1));
  EXPECT_NE(faults, faults_among(10'000, "probability: 0.1", 2));
}

TEST(Distribution, HasTheQuantilesThatItsParametersName) {
  struct Case {
    const char* text;
    double median_ms, p99_ms;
  };
  for (const Case& expected :
       {Case{"10ms", 10, 10}, Case{"uniform(10ms, 30ms)", 20, 29.8},
        Case{"exponential(10ms)", 6.93, 46.05}, Case{"lognormal(2ms,200ms)", 2, 200}}) {
    const Distribution distribution = Distribution::parse(expected.text).value();
    base::SeededRandom random(1);
    std::vector<double> drawn(100'000);
    for (double& milliseconds : drawn)
      milliseconds = std::chrono::duration<double, std::milli>(distribution.draw(random)).count();
    std::ranges::sort(drawn);
    EXPECT_NEAR(drawn[50'000] / expected.median_ms, 1, 0.03) << expected.text;
    EXPECT_NEAR(drawn[99'000] / expected.p99_ms, 1, 0.08) << expected.text;
  }
}

}  // namespace
}  // namespace keelson::lab
