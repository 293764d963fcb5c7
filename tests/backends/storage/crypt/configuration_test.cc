// What an EncryptionConfiguration means, and what is wrong with it.
#include "backends/storage/crypt/config/configuration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_replace.h"
#include "backends/storage/crypt/absl_view.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kHead =
    "apiVersion: apiserver.config.k8s.io/v1\n"
    "kind: EncryptionConfiguration\n"
    "resources:\n";
// 32 and 16 bytes.
constexpr std::string_view kSecret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
                           kShort = "MDEyMzQ1Njc4OWFiY2RlZg==";

// `entries` with $K for a secret of 32 bytes.
absl::Status read(std::string_view entries, Configuration& out) {
  return read_configuration(
      std::string(kHead) + absl::StrReplaceAll(absl_view(entries), {{"$K", absl_view(kSecret)},
                                                                    {"$S", absl_view(kShort)}}),
      "/registry", out);
}
std::string fault(std::string_view entries) {
  Configuration out;
  return error_message(read(entries, out));
}

TEST(Configuration, TheExampleOfKubernetes) {
  Configuration out;
  ASSERT_OK(
      read("- resources: [secrets, configmaps, pandas.awesome.bears.example]\n"
           "  providers:\n"
           "  - identity: {}\n"
           "  - aesgcm: {keys: [{name: key1, secret: $S}, {name: key2, secret: \"$K\"}]}\n"
           "  - aescbc: {keys: [{name: key1, secret: '$K'}]}\n"
           "  - secretbox:\n"
           "      keys:\n"
           "      - name: key1\n"
           "        secret: $K  # of 32 bytes\n"
           "  - kms: {apiVersion: v2, name: foo, endpoint: 'unix:///tmp/socketfile.sock'}\n",
           out));
  ASSERT_EQ(out.providers.size(), 5u);
  EXPECT_EQ(out.providers[1].keys[1].name, "key2");
  EXPECT_EQ(out.providers[1].keys[1].secret.view(), "0123456789abcdef0123456789abcdef");
  EXPECT_EQ(out.providers[1].keys[0].secret.view(), "0123456789abcdef");
  EXPECT_EQ(out.providers[4].socket, "/tmp/socketfile.sock");
  EXPECT_EQ(out.providers[4].timeout, std::chrono::seconds(3));
  EXPECT_NE(out.find("/registry/secrets/default/a"), nullptr);
  EXPECT_NE(out.find("/registry/awesome.bears.example/pandas/default/a"), nullptr);
  EXPECT_EQ(out.find("/registry/secretsbutnot"), nullptr);
  EXPECT_EQ(out.find("/registry/pods/default/a"), nullptr);
  EXPECT_EQ(out.find(""), nullptr);
}

TEST(Configuration, JsonToo) {
  Configuration out;
  const std::string text =
      R"({"kind":"EncryptionConfiguration","apiVersion":"apiserver.config.k8s.io/v1","resources":[)"
      R"({"resources":["secrets"],"providers":[{"secretbox":{"keys":[{"name":"a","secret":")" +
      std::string(kSecret) + R"("}]}},{"identity":{}}]}]})";
  ASSERT_OK(read_configuration(text, "/registry", out));
  EXPECT_EQ(out.providers[0].keys[0].secret.view().size(), 32u);
}

TEST(Configuration, TheLongestPrefixCounts) {
  Configuration out;
  ASSERT_OK(
      read("- {resources: [secrets], providers: [{identity: {}}]}\n"
           "- {prefixes: [/registry/secrets/kube-system/, /mine/], providers: [{identity: {}}]}\n"
           "- {resources: ['*.*'], providers: [{identity: {}}]}\n",
           out));
  const auto provider = [&](std::string_view key) { return out.find(key)->providers.front(); };
  EXPECT_EQ(provider("/registry/secrets/a"), 0u);
  EXPECT_EQ(provider("/registry/secrets/kube-system/a"), 1u);
  EXPECT_EQ(provider("/registry/secrets/z"), 0u);
  EXPECT_EQ(provider("/registry/pods/a"), 2u);
  EXPECT_EQ(provider("/registry/zzz"), 2u);
  EXPECT_EQ(provider("/mine/a"), 1u);
  EXPECT_EQ(out.find("/other"), nullptr);
}

TEST(Configuration, TheSameResourceAgainAddsReaders) {
  Configuration out;
  ASSERT_OK(
      read("- {resources: [secrets], providers: [{identity: {}}]}\n"
           "- {resources: [secrets], providers: [{aesgcm: {keys: [{name: a, secret: $K}]}}]}\n",
           out));
  EXPECT_THAT(out.find("/registry/secrets/a")->providers, testing::ElementsAre(0, 1));
}

TEST(Configuration, AllIsEveryKey) {
  Configuration out;
  ASSERT_OK(read("- {all: true, providers: [{aesgcm: {keys: [{name: a, secret: $K}]}}]}\n", out));
  EXPECT_TRUE(out.all);
  EXPECT_NE(out.find(""), nullptr);
  EXPECT_NE(out.find("\xff"), nullptr);
}

TEST(Configuration, EveryRefusalNamesLineFieldAndReason) {
  const struct {
    const char *entries, *line, *field, *reason;
  } cases[] = {
      {"- resources: [secrets]\n", "line 4", "resources[0]", "has no providers"},
      {"- providers: [{identity: {}}]\n", "line 4", "resources[0]", "has no resources"},
      {"- resources: [secrets]\n  providers: []\n", "line 5", "resources[0].providers", "empty"},
      {"- resources: [secrets]\n  provider: []\n", "line 5", "resources[0].provider",
       "unknown field"},
      {"- resources: [secrets]\n  resources: [pods]\n", "line 5", "resources[0].resources",
       "twice"},
      {"- resources: ['*']\n  providers: [{identity: {}}]\n", "line 4", "resources[0].resources[0]",
       "core group"},
      {"- resources: [Secrets]\n  providers: [{identity: {}}]\n", "line 4",
       "resources[0].resources[0]", "capital"},
      {"- resources: ['secrets.*']\n  providers: [{identity: {}}]\n", "line 4",
       "resources[0].resources[0]", "wildcard"},
      {"- resources: [ingresses.extensions]\n  providers: [{identity: {}}]\n", "line 4",
       "resources[0].resources[0]", "removed"},
      {"- resources: [secrets, secrets]\n  providers: [{identity: {}}]\n", "line 4",
       "resources[0].resources[1]", "twice"},
      {"- resources: ['*.', secrets]\n  providers: [{identity: {}}]\n", "line 4",
       "resources[0].resources[1]", "same objects"},
      {"- resources: ['*.*']\n  providers: [{identity: {}}]\n- resources: [secrets]\n", "line 6",
       "resources[1].resources[0]", "never reached"},
      {"- resources: [secrets]\n  providers:\n  - {}\n", "line 6", "resources[0].providers[0]",
       "exactly one"},
      {"- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{name: a}]}\n", "line 6",
       "resources[0].providers[0].aesgcm.keys[0]", "has no secret"},
      {"- resources: [secrets]\n  providers:\n  - secretbox: {keys: [{name: a, secret: $S}]}\n",
       "line 6", "resources[0].providers[0].secretbox.keys[0].secret", "16 bytes"},
      {"- resources: [secrets]\n  providers:\n  - kms: {name: a, endpoint: 'unix:///a'}\n",
       "line 6", "resources[0].providers[0].kms", "v2"},
      {"- resources: [secrets]\n  providers:\n  - kms: {apiVersion: v2, name: a, endpoint: "
       "tcp://a}\n",
       "line 6", "resources[0].providers[0].kms.endpoint", "unix://"},
      {"- resources: [secrets]\n  providers:\n"
       "  - kms: {apiVersion: v2, name: a, endpoint: 'unix:///a', timeout: 0s}\n",
       "line 6", "resources[0].providers[0].kms.timeout", "positive duration"},
  };
  for (const auto& each : cases) {
    const std::string said = fault(each.entries);
    EXPECT_THAT(said, HasSubstr(std::string(each.line) + ": " + each.field + " ")) << each.entries;
    EXPECT_THAT(said, HasSubstr(each.reason)) << each.entries;
  }
}

TEST(Configuration, NothingOfASecretIsRepeated) {
  for (const char* entries : {"- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{name: a, "
                              "secret: VG9wU2VjcmV0}]}\n",
                              "- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{name: a, "
                              "secret: VG9wU2VjcmV0!}]}\n",
                              "- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{secret: "
                              "VG9wU2VjcmV0: 1}]}\n",
                              // A colon is missing.
                              "- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{name: a, "
                              "secret VG9wU2VjcmV0}]}\n"}) {
    const std::string said = fault(entries);
    EXPECT_NE(said, "");
    EXPECT_THAT(said, Not(HasSubstr("VG9wU2VjcmV0")));
  }
}

TEST(Configuration, AnyBytesAreSafe) {
  for (const std::string_view text :
       {"", "{", "- a", "kind: 1", "\xff\xfe", "a: &a [*a]", "kind: EncryptionConfiguration"}) {
    Configuration out;
    EXPECT_FALSE(read_configuration(text, "/registry", out).ok()) << text;
  }
}

// Where kube-apiserver puts objects whose resource has another name than their folder.
TEST(Configuration, FoldersOfResources) {
  Configuration out;
  ASSERT_OK(
      read("- resources: [services, nodes, ingresses.networking.k8s.io, "
           "apiservices.apiregistration.k8s.io, '*.apps']\n"
           "  providers: [{identity: {}}]\n",
           out));
  for (const char* key :
       {"/registry/services/specs/default/a", "/registry/minions/a", "/registry/ingress/default/a",
        "/registry/apiregistration.k8s.io/apiservices/a", "/registry/deployments/default/a",
        "/registry/controllerrevisions/default/a"})
    EXPECT_NE(out.find(key), nullptr) << key;
  EXPECT_EQ(out.find("/registry/services/endpoints/default/a"), nullptr);
}

}  // namespace
}  // namespace keelson::crypt
