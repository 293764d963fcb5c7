// The patterns and limits of a quota file, and its errors.
#include "shim/quota/quota_file.h"

#include <gmock/gmock.h>

#include <string>
#include <utility>

#include "tests/support/status.h"

namespace keelson::quota {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

TEST(QuotaFile, PatternsGiveEachResourceAndTenantItsOwnPrefix) {
  const Rules rules = parse_quota_file(R"(quotas:
    - prefix: /registry/{resource}/
      keys: 1
    - prefix: /tenants/*/
      keys: 1
    - prefix: /tenants/*/{resource}/*/
      keys: 1
    - prefix: "app:"
      keys: 1)")
                          .value();
  for (const std::string prefix : {"/registry/pods/", "/registry/cert-manager.io/issuers/",
                                   "/registry/services/specs/", "app:"})
    EXPECT_THAT(rules.prefixes_of(prefix + "shop/web"), ElementsAre(prefix));
  EXPECT_THAT(rules.prefixes_of("/tenants/a/pods/shop/web"),
              UnorderedElementsAre("/tenants/a/", "/tenants/a/pods/shop/"));
  for (const char* key : {"/registry/health", "/tenants/a", "/tenants", "app", "/"})
    EXPECT_THAT(rules.prefixes_of(key), IsEmpty()) << key;
}

TEST(QuotaFile, ASpecificRuleOverridesTheLimitsThatItNames) {
  const Rules rules = parse_quota_file(R"(quotas:
    - {prefix: "/*/*/", bytes: 1Ki, keys: 10, writes-per-second: 2, burst: 3}
    - {prefix: "/a/*/", bytes: 2kB, writes-per-second: 100}
    - {prefix: /a/b/, keys: unlimited})")
                          .value();
  EXPECT_THAT(rules.prefixes_of("/a/b/c"), ElementsAre("/a/b/"));
  const Limits specific = rules.limits_of("/a/b/"), general = rules.limits_of("/x/y/");
  EXPECT_EQ(specific.bytes, 2000);
  EXPECT_EQ(specific.keys, std::nullopt);
  EXPECT_EQ(specific.put_rate.per_second, 100);
  EXPECT_EQ(specific.put_rate.burst, 500);
  EXPECT_EQ(general.bytes, 1024);
  EXPECT_EQ(general.keys, 10);
  EXPECT_EQ(general.put_rate.burst, 3);
}

TEST(QuotaFile, ReadsFilesFromWindows) {
  const auto rules = parse_quota_file("\xef\xbb\xbfquotas:\r\n- prefix: /a/\r\n  keys: 5\r\n");
  EXPECT_EQ(rules.value().limits_of("/a/").keys, 5);
}

TEST(QuotaFile, NamesEachMistake) {
  const std::string rule = "quotas:\n- prefix: /a/\n  ";
  const std::pair<std::string, const char*> cases[] = {
      {"", "quotas: []"},
      {"quotas:", "quotas: []"},
      {"quota: []", "quotas: []"},
      {"quotas: []\nquotas: []", "expected only"},
      {"quotas: []\n---\nquotas: []", "one YAML document"},
      {"quotas: [", "invalid YAML"},
      {"quotas: [/a/]", "expected a rule"},
      {"quotas: [{keys: 1}]", "no prefix"},
      {"quotas: [{prefix: '', keys: 1}]", "prefix must be"},
      {"quotas: [{prefix: '/a/*', keys: 1}]", "whole directory"},
      {"quotas: [{prefix: '/{tenant}/', keys: 1}]", "whole directory"},
      {"quotas: [{prefix: '/*/', keys: 1}, {prefix: /a, keys: 2}]", "must end with a slash"},
      {rule, "line 2: the rule sets none"},
      {rule + "byte: 1", "line 3: unknown field \"byte\""},
      {rule + "bytes: 1g", "line 3: bytes is \"1g\""},
      {rule + "bytes: 0", "above 0"},
      {rule + "bytes:", "above 0"},
      {rule + "keys: -1", "whole number"},
      {rule + "keys: 1.5", "whole number"},
      {rule + "keys: 18446744073709551615", "whole number"},
      {rule + "writes-per-second: nan", "above 0"},
      {rule + "writes-per-second: inf", "above 0"},
      {rule + "bytes-per-second: 1Mi/s", "a size above 0"},
      {rule + "burst: 5", "burst needs"},
      {rule + "keys: 1\n  prefix: /b/", "line 4: prefix is given twice"},
      {rule + "keys: 1\n- {prefix: /a/, bytes: 1}", "line 4: the prefix /a/ has a rule already"},
  };
  for (const auto& [text, expected] : cases)
    EXPECT_THAT(error_message(parse_quota_file(text)), HasSubstr(expected)) << text;
}

}  // namespace
}  // namespace keelson::quota
