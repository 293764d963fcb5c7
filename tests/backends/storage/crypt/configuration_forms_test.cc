// Every spelling of a file that kube-apiserver accepts, and every path that it stores a resource
// at.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "api/base/wire.h"
#include "api/kubernetes/keys.h"
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/config/configuration_warnings.h"
#include "backends/storage/crypt/config/resources.h"
#include "backends/storage/crypt/config/secret_text.h"
#include "backends/storage/crypt/envelope/commands.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;
using testing::Not;

const std::string kBase64Key = "\xff\xff\xff" + std::string(29, 'k');
const std::string kTail = "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2s";
const std::string kEncoded = "////" + kTail + "=";
const std::string kHeader =
    "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n";
const std::string kAes = "{aesgcm: {keys: [{name: a, secret: " + kEncoded + "}]}}";
const std::string kPlainForm = "{identity: {}}";

std::string body(const std::string& secret) {
  return "resources:\n- resources: [secrets]\n  providers:\n  - aesgcm:\n      keys:\n"
         "      - name: first-key\n        secret: " +
         secret + "\n";
}

std::string json(const std::string& name, const std::string& secret) {
  return "{\n\t\"kind\":\t\"EncryptionConfiguration\",\n\t"
         R"("apiVersion":"apiserver.config.k8s.io\/v1","resources":[{"resources":["s\u0065crets"],)"
         R"("providers":[{"kms":null,"identity":null,"aesgcm":{"keys":[{"name":")" +
         name + R"(","secret":")" + secret + "\"}]}}]}]\n}";
}

std::string utf16(const std::string& ascii, bool little_endian) {
  std::string out = little_endian ? "\xff\xfe" : "\xfe\xff";
  for (const char each : ascii) out += {little_endian ? each : '\0', little_endian ? '\0' : each};
  return out;
}

// One entry per pair of resource names and provider.
using Entries = std::vector<std::pair<std::string, std::string>>;
std::string file_of(const Entries& entries) {
  std::string out = kHeader + "resources:\n";
  for (const auto& [names, provider] : entries) {
    out += "- {resources: [" + names + "], providers: [" + provider + "]}\n";
  }
  return out;
}

bool encrypted(const Entries& entries, std::string_view key,
               std::string_view prefix = "/registry") {
  Configuration out;
  EXPECT_OK(read_configuration(file_of(entries), prefix, out));
  const PrefixEntry* entry = out.find(key);
  return entry != nullptr && out.providers[entry->providers[0]].kind != ProviderKind::kIdentity;
}

// Only a secret in one piece, on the line of its field name, was accepted.
TEST(ConfigurationForms, AllGiveTheSameKeyAndHideItFromTheParser) {
  const std::string plain = kHeader + body(kEncoded), indent = "\n          ";
  const std::string forms[] = {
      "apiVersion: v1\nkind: EncryptionConfig\n" + body(kEncoded),
      kHeader + body("|" + indent + kEncoded),
      kHeader + body("|+2" + indent + kEncoded.substr(0, 21) + indent + kEncoded.substr(21)),
      kHeader + body(">- # comment" + indent + kEncoded),
      kHeader + body(indent + kEncoded),
      kHeader + body("\"" + kEncoded + "\\r\\n\""),
      kHeader + body("\"////\\" + indent + kTail + "\\x3d\""),
      kHeader + body("!!str &anchor " + kEncoded) + "      - {name: b, secret: *anchor}\n",
      absl::StrReplaceAll(plain, {{"first-key", "!!binary Zmlyc3Qta2V5"}}),
      "%YAML 1.1\n---\n# old secret " + kEncoded + "\n" + plain + "...\n",
      "\xef\xbb\xbf" + absl::StrReplaceAll(plain, {{"\n", "\r\n"}}),
      absl::StrReplaceAll(plain, {{"\n", "\r"}}),
      utf16(plain, true),
      utf16(plain, false),
      json("first-key", R"(\/\/\u002f\/)" + kTail + R"(\u003d)"),
  };
  for (const std::string& text : forms) {
    SCOPED_TRACE(text);
    Configuration out;
    ASSERT_OK(read_configuration(text, "/registry", out));
    EXPECT_NE(out.find("/registry/secrets/a"), nullptr);
    EXPECT_EQ(out.providers.at(0).keys.at(0).name, "first-key");
    EXPECT_EQ(out.providers.at(0).keys.back().secret.view(), kBase64Key);
    EXPECT_THAT(SecretText(text).masked(), Not(HasSubstr("a2t")));
  }
}

TEST(ConfigurationForms, NamesSurviveMasking) {
  Configuration out;
  ASSERT_OK(read_configuration(json(R"(MASKED0X secret:\\n\ud83d\udd11)", kEncoded), "", out));
  EXPECT_EQ(out.providers.at(0).keys.at(0).name, "MASKED0X secret:\\n\xf0\x9f\x94\x91");
}

TEST(ConfigurationForms, MergeKeys) {
  const std::string providers =
      "{kms: &first {apiVersion: v2, name: a, endpoint: 'unix:/a', timeout: null}}, "
      "{kms: {<<: *first, name: b}}, {kms: {name: c, <<: [{endpoint: 'unix:///c'}, *first]}}";
  Configuration out;
  ASSERT_OK(read_configuration(file_of({{"secrets", providers}}), "", out));
  EXPECT_EQ(out.providers.at(1).name + out.providers.at(1).socket, "b/a");
  EXPECT_EQ(out.providers.at(2).name + out.providers.at(2).socket, "c/c");
  EXPECT_THAT(error_message(read_configuration("&loop {<<: *loop}", "", out)),
              HasSubstr("circular"));
}

// With --encryption-prefix=registry nothing was encrypted.
TEST(ResourcePaths, ThePrefixIsNormalised) {
  for (const char* prefix :
       {"registry", "registry/", "//registry", "./a/../registry", "../registry"}) {
    EXPECT_TRUE(encrypted({{"secrets", kAes}}, "/registry/secrets/a", prefix)) << prefix;
    EXPECT_EQ(kubernetes::resource_of("/registry/secrets/a", kubernetes::storage_root(prefix)),
              "secrets");
  }
  EXPECT_TRUE(encrypted({{"secrets", kAes}}, "/secrets/a", "/"));
}

// A built-in resource that was missing from the table was taken for a custom resource.
TEST(ResourcePaths, UnknownResourcesAreCoveredAtBothPaths) {
  const Entries entries = {{"gadgets.future.k8s.io, oauthaccesstokens.oauth.openshift.io", kAes}};
  EXPECT_TRUE(encrypted(entries, "/registry/gadgets/a"));
  EXPECT_TRUE(encrypted(entries, "/registry/future.k8s.io/gadgets/a"));
  EXPECT_TRUE(encrypted(entries, "/openshift.io/oauth/accesstokens/a", "kubernetes.io"));
}

TEST(ResourcePaths, AnInferredPathNeverExemptsAnotherResource) {
  EXPECT_TRUE(encrypted({{"secrets.a.io", kPlainForm}, {"secrets", kAes}}, "/registry/secrets/a"));
  EXPECT_TRUE(encrypted({{"gadgets.a.io", kPlainForm}, {"'*.*'", kAes}}, "/registry/gadgets/a"));
  EXPECT_TRUE(
      encrypted({{"gadgets.a.io", kPlainForm}, {"gadgets.b.io", kAes}}, "/registry/gadgets/a"));
  EXPECT_FALSE(
      encrypted({{"gadgets.a.io", kPlainForm}, {"'*.*'", kAes}}, "/registry/a.io/gadgets/a"));
  EXPECT_FALSE(encrypted({{"services.a.io", kAes}}, "/registry/services/specs/a"));
}

// A typo left the Secrets in plaintext, with only a warning.
TEST(ResourcePaths, AMisspelledBuiltInIsEncrypted) {
  const auto guessed = [](const ResourceName& name) {
    return prefixes_of(name, "/registry").guessed;
  };
  const auto secrets = testing::Contains("/registry/secrets/");
  for (const ResourceName& name : {ResourceName{"secret", ""}, {"secerts", ""}, {"secrets", "v1"}})
    EXPECT_THAT(guessed(name), secrets) << name.text();
  EXPECT_THAT(guessed({"secret", "example.com"}), Not(secrets));
  EXPECT_THAT(guessed({"sec", ""}), Not(secrets));
}

TEST(ResourcePaths, DoubtfulNamesAreLogged) {
  const auto warnings = [](const std::string& names) {
    tests::QuietLogger logger;
    log_configuration_warnings(file_of({{names, kAes}}), logger);
    return logger.messages().size();
  };
  EXPECT_EQ(warnings("secrets, deployments.apps, widgets.example.com, '*.example.org'"), 0u);
  EXPECT_EQ(warnings("secret, secrets.v1, 'sec*', widget.example.com, '*.apps'"), 5u);
  EXPECT_THAT(resource_warning({"secret", ""}), HasSubstr("taken to mean secrets"));
  // *.* covers only the storage prefix.
  EXPECT_THAT(resource_warning({"*", "user.openshift.io"}), HasSubstr("[/openshift.io/]"));
}

// A put below 64 levels of transactions was written to the log as plaintext.
TEST(CommandKeys, AreFoundAtAnyDepth) {
  const auto wrap = [](uint32_t field, const std::string& bytes) {
    std::string out;
    base::wire::append_uint(out, 15, 1);  // an unknown field must not end the search
    base::wire::append_message(out, field, bytes);
    return out;
  };
  std::string txn = wrap(2, wrap(2, wrap(1, "deep")));
  for (int depth = 0; depth < 1000; ++depth) txn = wrap(3, wrap(4, txn));
  std::string keys;
  each_key(wrap(6, txn), [&](std::string_view key) {
    keys += key;
    return true;
  });
  EXPECT_EQ(keys, "deep");
}

}  // namespace
}  // namespace keelson::crypt
