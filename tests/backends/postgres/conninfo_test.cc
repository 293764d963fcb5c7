// What libpq is told of the operator's URL: limits are added, nothing is overridden.
#include "backends/postgres/conninfo.h"

#include <gtest/gtest.h>
#include <libpq-fe.h>

#include <map>
#include <utility>
#include <vector>

namespace keelson::postgres {
namespace {

using Parameters = std::map<std::string, std::string>;

std::string conninfo(const std::string& url) {
  return make_conninfo(url).value();
}

// What libpq makes of a text.
Parameters read(const std::string& text) {
  Parameters out;
  PQconninfoOption* options = PQconninfoParse(text.c_str(), nullptr);
  EXPECT_NE(options, nullptr) << text;
  for (auto* at = options; at != nullptr && at->keyword != nullptr; ++at) {
    if (at->val != nullptr) out[at->keyword] = at->val;
  }
  PQconninfoFree(options);
  return out;
}

// The operator's own parameters with all limits.
Parameters with_limits(Parameters own) {
  own.merge(Parameters{{"application_name", "keelson"},
                       {"client_encoding", "UTF8"},
                       {"connect_timeout", "5"},
                       {"keepalives_idle", "4"},
                       {"keepalives_interval", "2"},
                       {"keepalives_count", "3"},
                       {"tcp_user_timeout", "10000"}});
  return own;
}

TEST(Conninfo, LimitsAreAddedToEitherForm) {
  EXPECT_EQ(read(conninfo("postgres://h/d")), with_limits({{"host", "h"}, {"dbname", "d"}}));
  EXPECT_EQ(read(conninfo("postgresql://u:p%27%5C@h1,h2:1/d?sslmode=require")),
            with_limits({{"host", "h1,h2"},
                         {"port", ",1"},
                         {"user", "u"},
                         {"password", "p'\\"},
                         {"dbname", "d"},
                         {"sslmode", "require"}}));
  EXPECT_EQ(read(conninfo("host=h dbname=d")), with_limits({{"host", "h"}, {"dbname", "d"}}));
  EXPECT_EQ(read(conninfo("")), with_limits({}));
}

TEST(Conninfo, WhatTheOperatorWroteIsKept) {
  for (const char* text : {"postgres:///?connect_timeout=30", "connect_timeout = 30"}) {
    EXPECT_EQ(read(conninfo(text)), with_limits({{"connect_timeout", "30"}})) << text;
  }
  EXPECT_EQ(read(conninfo("application_name=''")), with_limits({{"application_name", ""}}));
}

// The names were looked for in the text itself: a value that held one took the limit away.
TEST(Conninfo, ANameWithinAValueIsNoParameter) {
  EXPECT_EQ(read(conninfo("password='a connect_timeout=30 b'")),
            with_limits({{"password", "a connect_timeout=30 b"}}));
}

// What each server's own text says, and its name.
std::vector<std::pair<std::string, Parameters>> servers(const std::string& text) {
  std::vector<std::pair<std::string, Parameters>> out;
  PQconninfoOption* options = PQconninfoParse(text.c_str(), nullptr);
  EXPECT_NE(options, nullptr) << text;
  for (const ServerInfo& server : each_server(options)) {
    out.emplace_back(server.name, read(server.conninfo));
  }
  PQconninfoFree(options);
  return out;
}

TEST(Conninfo, OnlyAHostNameIsLookedUp) {
  const auto host_name = [](const std::string& text) {
    return find_servers(text).back().host_name;
  };
  EXPECT_EQ(host_name("host=db.invalid"), "db.invalid");
  EXPECT_EQ(host_name("host=a.invalid,b.invalid"), "b.invalid");
  EXPECT_EQ(host_name("host=db.invalid hostaddr=127.0.0.1"), "");
  EXPECT_EQ(host_name("host=/no/such/folder"), "");
}

TEST(Conninfo, TheOnlyServerMayHaveAnyRole) {
  const std::vector<ServerInfo> found =
      find_servers("host=db.invalid target_session_attrs=read-write");
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(read(found[0].conninfo).at("target_session_attrs"), "any");
}

TEST(Conninfo, EachServerForItself) {
  using Servers = std::vector<std::pair<std::string, Parameters>>;
  EXPECT_EQ(servers("postgres://u:p@h/d"), Servers());
  EXPECT_EQ(
      servers("postgres://u:p%27@h1,h2:1/d"),
      (Servers{
          {"h1:5432",
           {{"host", "h1"}, {"port", ""}, {"user", "u"}, {"password", "p'"}, {"dbname", "d"}}},
          {"h2:1",
           {{"host", "h2"}, {"port", "1"}, {"user", "u"}, {"password", "p'"}, {"dbname", "d"}}}}));
  // One port is that of all; an address may stand for a name.
  EXPECT_EQ(servers("host=a,b hostaddr=127.0.0.1,127.0.0.2 port=7"),
            (Servers{{"a:7", {{"host", "a"}, {"hostaddr", "127.0.0.1"}, {"port", "7"}}},
                     {"b:7", {{"host", "b"}, {"hostaddr", "127.0.0.2"}, {"port", "7"}}}}));
  EXPECT_EQ(servers("host=a,a hostaddr=127.0.0.1,127.0.0.2").at(1).first, "127.0.0.2:5432");
  EXPECT_EQ(servers("hostaddr=127.0.0.1,127.0.0.2"),
            (Servers{{"127.0.0.1:5432", {{"hostaddr", "127.0.0.1"}}},
                     {"127.0.0.2:5432", {{"hostaddr", "127.0.0.2"}}}}));
}

TEST(Conninfo, AnUnknownParameterIsNamed) {
  EXPECT_EQ(make_conninfo("host=h my_parameter=30").status(),
            absl::InvalidArgumentError(
                "invalid connection string: unknown connection parameter \"my_parameter\""));
}

// libpq's errors quoted a password that was not escaped, as a bad token, a port or a host name.
TEST(Conninfo, ErrorsDoNotContainThePassword) {
  for (const char* url : {"postgres://u:hunter%@h/d", "postgres://u:hunter/x@h/d",
                          "postgres://u:x@hunter@h/d", "password=x hunter"}) {
    const absl::Status status = make_conninfo(url).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << url;
    EXPECT_EQ(status.ToString().find("hunter"), std::string::npos) << status;
  }
}

TEST(Conninfo, UnixSocketsMayContainAnAtSign) {
  for (const std::string host : {"/run/postgresql@15", "@abstract"}) {
    EXPECT_EQ(read(conninfo("host=" + host)), with_limits({{"host", host}}));
  }
}

}  // namespace
}  // namespace keelson::postgres
