// Ids, URLs and lists of them, as members write them into headers.
#include "raft/peer/headers.h"

#include <gtest/gtest.h>

namespace keelson::peer {
namespace {

TEST(Headers, PeerUrls) {
  const auto target = parse_url("https://[::1]:2380");
  ASSERT_TRUE(target);
  EXPECT_EQ(target->host, "::1");
  EXPECT_EQ(target->port, 2380);
  EXPECT_TRUE(target->tls);
  EXPECT_EQ(parse_url("http://infra0.example.com:80/")->host, "infra0.example.com");
  for (const char* text : {"", "http://", "10.0.0.1:2380", "http://10.0.0.1", "http://10.0.0.1:0",
                           "http://10.0.0.1:70000", "http://a:80/b", "http://a/b:80", "http://:80",
                           "http://user@a:80", "unix://a:80", "http://a:80x", "http://a b:80"})
    EXPECT_FALSE(parse_url(text)) << text;
}

TEST(Headers, UnixPeerUrls) {
  const auto target = parse_dial_url("unixs://m1:2380");
  ASSERT_TRUE(target);
  EXPECT_EQ(target->host, "m1");
  EXPECT_TRUE(target->tls && target->unix_socket);
  EXPECT_FALSE(parse_dial_url("unix://m1:2380")->tls);
  EXPECT_FALSE(parse_dial_url("http://m1:2380")->unix_socket);
  for (const char* text : {"unix", "unix://m1", "unixx://m1:2380", "unix:///run/m1:2380"})
    EXPECT_FALSE(parse_dial_url(text)) << text;
}

TEST(Headers, Ids) {
  EXPECT_EQ(parse_id("8e9e05c52164694d"), MemberId(0x8e9e05c52164694d));
  for (const char* text : {"", "x", "0x1", "1 ", "-1", "18e9e05c52164694d"})
    EXPECT_FALSE(parse_id(text)) << text;
}

TEST(Headers, ListsOfUrls) {
  EXPECT_EQ(split_urls("a,b"), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(split_urls("a"), (std::vector<std::string>{"a"}));
  EXPECT_EQ(split_urls(",a"), (std::vector<std::string>{"", "a"}));
}

}  // namespace
}  // namespace keelson::peer
