// Which servers the flags and ETCDCTL_ENDPOINTS name. Nothing is contacted.
#include "cli/commands/endpoint.h"

#include <gmock/gmock.h>

#include "cli/commands/commands.h"

namespace keelson::cli {
namespace {

using enum EndpointUse;
using testing::HasSubstr;

// "SCHEME ADDRESS" of each server, or the usage error.
std::string servers(EndpointUse use, const std::vector<std::string>& arguments,
                    const std::string& value = "",
                    const std::string& variable = "ETCDCTL_ENDPOINTS") {
  const Environment environment = [&](const std::string& name) {
    return name == variable ? value : "";
  };
  const FlagValues flags =
      FlagValues::parse(find_command(command_table(), "", "doctor")->flags, arguments).value();
  const auto endpoints = parse_endpoints(
      flags, parse_client_flags(flags, environment, true).value(), environment, use);
  EXPECT_EQ(is_usage_error(endpoints.status()), !endpoints.ok());
  std::string out = base::error_text(endpoints.status());
  for (const Endpoint& each : endpoints.value_or(std::vector<Endpoint>())) {
    out += out.empty() ? "" : ", ";
    out += !each.target.unix_path.empty() ? "unix " : each.target.tls ? "https " : "http ";
    out += each.target.address();
  }
  return out;
}

TEST(Endpoints, TakeTheFormsOfEtcdctl) {
  EXPECT_EQ(servers(kChange, {"--endpoints=https://a:1, b:2,unix:///run/s,unix://c:3,"}),
            "https a:1, http b:2, unix /run/s, unix c:3");
  EXPECT_EQ(servers(kChange, {"--endpoints=a:1,http://b:2", "--cacert=ca"}), "https a:1, http b:2");
  EXPECT_EQ(servers(kChange, {"--endpoints=a:1", "--endpoints=b:2"}), "http a:1, http b:2");
  EXPECT_EQ(servers(kChange, {"--endpoint=a:1", "--cacert=ca"}), "https a:1");
  EXPECT_EQ(servers(kChange, {"--endpoint=a:1"}), "http a:1");
  EXPECT_EQ(servers(kChange, {"--cacert=ca"}), "http 127.0.0.1:2379");
}

TEST(Endpoints, MistakesNameTheirSource) {
  EXPECT_EQ(servers(kReadEach, {"--endpoints="}, "a:1"), "--endpoints names no server");
  EXPECT_THAT(servers(kReadEach, {"--endpoints=a:1,b"}), HasSubstr("--endpoints: the address"));
  EXPECT_THAT(servers(kReadEach, {}, "ftp://a:1"), HasSubstr("ETCDCTL_ENDPOINTS: unsupported"));
  EXPECT_THAT(servers(kReadEach, {"--endpoint=a:1,b:2"}), HasSubstr("use --endpoints"));
  EXPECT_THAT(servers(kReadEach, {"--endpoint=a:1", "--endpoints=a:1"}), HasSubstr("combined"));
}

TEST(Endpoints, OnlyCommandsThatReadUseTheVariable) {
  EXPECT_EQ(servers(kReadEach, {}, "a:1,b:2"), "http a:1, http b:2");
  EXPECT_EQ(servers(kReadAny, {}, "a:1"), "http a:1");
  for (const char* other : {"a:1", "127.0.0.1:2379,a:1", "https://127.0.0.1:2379", "nonsense"}) {
    EXPECT_THAT(servers(kChange, {}, other), HasSubstr("ETCDCTL_ENDPOINTS is set"));
  }
  EXPECT_EQ(servers(kChange, {}, "http://localhost:2379"), "http 127.0.0.1:2379");
  for (const EndpointUse use : {kReadEach, kChange}) {
    EXPECT_EQ(servers(use, {"--endpoint=b:2"}, "a:1"), "http b:2");
    EXPECT_EQ(servers(use, {"--endpoints=b:2"}, "nonsense"), "http b:2");
  }
}

TEST(Endpoints, TheDefaultIsNotCalledWhileAnotherVariableNamesAServer) {
  const std::string listeners = "ETCD_LISTEN_CLIENT_URLS", domain = "ETCDCTL_DISCOVERY_SRV";
  for (const EndpointUse use : {kReadEach, kReadAny, kChange}) {
    EXPECT_THAT(servers(use, {}, "example.com", domain), HasSubstr(domain));
    EXPECT_THAT(servers(use, {}, "http://127.0.0.1:12379", listeners), HasSubstr(listeners));
    EXPECT_EQ(servers(use, {}, "unix://a:1,http://0.0.0.0:2379", listeners), "http 127.0.0.1:2379");
    EXPECT_EQ(servers(use, {"--endpoints=b:2"}, "example.com", domain), "http b:2");
  }
}

}  // namespace
}  // namespace keelson::cli
