// Host names in certificates as Go's VerifyHostname matches them.
#include "shim/transport/tls/host_names.h"

#include <gtest/gtest.h>

namespace keelson::transport {
namespace {

TEST(HostNames, MatchAsInGo) {
  const struct {
    const char *pattern, *host;
    bool matches;
  } cases[] = {
      {"a.example", "a.example", true},
      {"A.Example", "a.eXample", true},
      {"a.example", "a.example.", true},
      {"a.example.", "a.example", false},
      {"a.example.", "a.example.", true},
      {"a.example", "b.example", false},
      {"*.example", "a.example", true},
      {"*.example", "a.b.example", false},
      {"*.example", "example", false},
      {"*.example", ".example", false},
      {"*.example", "*.example", true},
      {"*", "a", false},
      {"*", "*", true},
      // Part of a label is no wildcard.
      {"a*.example", "ab.example", false},
      {"*b.example", "ab.example", false},
      {"a*.example", "a*.example", true},
      {"a.*.example", "a.b.example", false},
      {"*.*.example", "a.b.example", false},
      // A dot in front does not stand for all below.
      {"a.example", ".example", false},
      {".example", ".example", true},
      {"under_score.example", "under_score.example", true},
      {"a b", "a b", true},
      {"", "", false},
      {".", ".", false},
  };
  for (const auto& [pattern, host, matches] : cases)
    EXPECT_EQ(name_matches(pattern, host), matches) << pattern << " for " << host;
}

}  // namespace
}  // namespace keelson::transport
