// Peer URLs were compared as text, so a name and its address counted as two members.
#include "shim/discovery/resolver.h"

#include <gtest/gtest.h>

#include "tests/support/quiet_logger.h"

namespace keelson::discovery {
namespace {

class ResolverTest : public testing::Test {
 protected:
  // "pod" is 10.0.0.1 once `failures_` lookups of it have failed.
  absl::StatusOr<std::string> lookup(const std::string& host, uint16_t port) {
    if (host == "pod" && failures_-- > 0) return absl::UnavailableError("lookup pod: no such host");
    return (host == "pod" ? "10.0.0.1" : host) + ":" + std::to_string(port);
  }

  int failures_ = 0;
  tests::QuietLogger logger_;
  Resolver resolver_{
      logger_, {.retry_interval = {}, .lookup = [this](const std::string& host, uint16_t port) {
                  return lookup(host, port);
                }}};
};

TEST_F(ResolverTest, ComparesSchemeAddressAndPortInAnyOrder) {
  EXPECT_TRUE(*resolver_.same_urls({"http://pod:1", "http://pod:2"},
                                   {"http://10.0.0.1:2", "http://10.0.0.1:1"}));
  for (const char* other : {"https://10.0.0.1:1", "http://10.0.0.2:1", "http://10.0.0.1:2"}) {
    EXPECT_FALSE(*resolver_.same_urls({"http://pod:1"}, {other})) << other;
  }
  EXPECT_FALSE(*resolver_.same_urls({"http://pod:1"}, {"http://pod:1", "http://pod:2"}));
}

TEST_F(ResolverTest, WaitsForANameThatAppearsLate) {
  EXPECT_GE(ResolverOptions().retries * ResolverOptions().retry_interval, std::chrono::seconds(30));
  failures_ = 30;
  EXPECT_TRUE(resolver_.same_urls({"http://10.0.0.1:1"}, {"http://pod:1"}).value_or(false));
}

TEST_F(ResolverTest, NamesTheHostThatNeverResolves) {
  failures_ = 31;
  EXPECT_TRUE(*resolver_.same_urls({"http://pod:1"}, {"http://pod:1"}));
  EXPECT_EQ(resolver_.same_urls({"http://10.0.0.1:1"}, {"http://pod:1"}).status(),
            absl::UnavailableError("lookup pod: no such host"));
}

}  // namespace
}  // namespace keelson::discovery
