// Only the first name of a peer's address was compared with its certificate, so a pod behind two
// Services was rejected whenever the other Service's name came first.
#include "shim/transport/io/reverse_lookup.h"

#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

namespace keelson::transport {
namespace {

using Names = std::vector<std::string>;

Names in_hosts(const std::string& address) {
  std::istringstream hosts(
      "# 10.0.0.1 comment\n\n10.0.0.1\tclient.svc alias # comment\n10.0.0.10 other\n"
      "garbage name\nfd00:0::1 six\n 10.0.0.1 pod.headless.svc.");
  return names_in_hosts(hosts, address);
}

TEST(ReverseLookup, ReadsEveryLineAndAliasOfTheHostsFile) {
  EXPECT_EQ(in_hosts("10.0.0.1"), (Names{"client.svc", "alias", "pod.headless.svc"}));
  EXPECT_EQ(in_hosts("::ffff:10.0.0.10"), Names{"other"});
  EXPECT_EQ(in_hosts("fd00::1%eth0"), Names{"six"});
  EXPECT_EQ(in_hosts("10.0.0.2"), Names{});
  EXPECT_EQ(in_hosts("garbage"), Names{});
}

TEST(ReverseLookup, BuildsTheQueryName) {
  EXPECT_EQ(ptr_query_name("10.2.3.144"), "144.3.2.10.in-addr.arpa");
  EXPECT_EQ(ptr_query_name("fd00::1a"),
            "a.1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa");
  EXPECT_EQ(ptr_query_name("name"), "");
}

TEST(ReverseLookup, ReadsEveryPtrRecord) {
  std::string bytes = {0, 1, '\x81', '\x80', 0, 0, 0, 4, 0, 0, 0, 0};  // a header for four records
  const auto add = [&](char type, const std::string& labels) {
    bytes += std::string{0, 0, type, 0, 1, 0, 0, 0, 30, 0, static_cast<char>(labels.size() + 1)};
    bytes += labels + '\0';
  };
  constexpr char kCname = 5, kPtr = 12;
  add(kCname, "\5alias");
  add(kPtr, "\6client\3svc");
  add(kPtr, "\5x.svc");
  add(kPtr, "\3pod\3svc");
  std::vector<unsigned char> response(bytes.begin(), bytes.end());
  EXPECT_EQ(names_in_ptr_response(response), (Names{"client.svc", "pod.svc"}));
  while (!response.empty()) {
    response.pop_back();
    EXPECT_EQ(names_in_ptr_response(response), Names{}) << response.size();
  }
}

}  // namespace
}  // namespace keelson::transport
