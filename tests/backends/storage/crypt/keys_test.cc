// Deriving the active keys from a configuration and the stored keyring.
#include "backends/storage/crypt/keys/keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/status.h"
#include "backends/storage/crypt/keys/reconcile.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;

// "aesgcm:a", "identity": providers of /registry/secrets/, in order. A key's secret is its name.
struct Setting {
  explicit Setting(std::initializer_list<std::string> names) {
    std::vector<size_t> all;
    for (const std::string& name : names) {
      Provider provider;
      for (const ProviderKind kind :
           {ProviderKind::kAesGcm, ProviderKind::kAesCbc, ProviderKind::kSecretbox}) {
        if (name.starts_with(name_of(kind))) provider.kind = kind;
      }
      std::vector<std::shared_ptr<Kek>>& provider_keks = configured.keys.emplace_back();
      if (const size_t colon = name.find(':'); colon != std::string::npos) {
        std::string secret = name.substr(colon + 1);
        provider.keys = {{secret, Secret(std::string(32 - secret.size(), '.') + secret)}};
        provider_keks.push_back(make_local_kek(provider.kind, provider.keys[0]));
      }
      all.push_back(configured.configuration.providers.size());
      configured.configuration.providers.push_back(std::move(provider));
    }
    configured.configuration.add_prefix("/registry/secrets/", all);
  }
  std::string run(Keyring& keyring, Keys& out, const ReconcileOptions& options = {}) const {
    Keyring changed = keyring;
    const absl::StatusOr<Keys> keys = reconcile(configured, {}, options, changed);
    if (!keys.ok()) return base::error_text(keys.status());
    keyring = changed;
    out = *keys;
    return "";
  }
  // Another instance has this configuration.
  ReconcileOptions as_peer() const {
    ReconcileOptions out{.peers = {configured.summary()}};
    out.peers[0].name = "b";
    return out;
  }

  ConfiguredKeys configured;
};

constexpr std::string_view kSecretKey = "/registry/secrets/default/a";
const DataContext kRowContext{DataContext::Kind::kRow, 7, 0, kSecretKey};

std::string encrypted_with(const Keys& keys) {
  std::string out;
  keys.encrypt(keys.seed_for(kSecretKey), kRowContext, "secret", out);
  return out;
}

TEST(Keys, WithoutAnyNothingIsProtected) {
  const Keys keys;
  EXPECT_FALSE(keys.encrypts());
  EXPECT_EQ(keys.seed_for(kSecretKey), SeedId());
  std::string out;
  EXPECT_EQ(keys.decrypt(kRowContext, "no envelope", out), Keys::DecryptResult::kCorrupt);
}

TEST(Keys, ASeedIsMadeOnceAndFoundAgain) {
  for (const char* provider : {"aesgcm:a", "aescbc:a", "secretbox:a"}) {
    Setting setting{provider};
    Keyring keyring;
    Keys first, second;
    ASSERT_EQ(setting.run(keyring, first), "");
    ASSERT_EQ(keyring.seeds.size(), 1u);
    const Keyring stored = keyring;
    ASSERT_EQ(setting.run(keyring, second), "");
    EXPECT_EQ(keyring, stored) << "nothing to store";
    EXPECT_EQ(first.rules_digest(), second.rules_digest());
    std::string out;
    EXPECT_EQ(second.decrypt(kRowContext, encrypted_with(first), out), Keys::DecryptResult::kOk);
    EXPECT_EQ(out, "secret");
    EXPECT_EQ(second.seed_for("/registry/pods/a"), SeedId());
  }
}

TEST(Keys, ANewKeyTakesOverTheOldOnesSeeds) {
  Keyring keyring;
  Keys old, both, fresh;
  ASSERT_EQ(Setting({"aesgcm:a"}).run(keyring, old), "");
  const std::string ciphertext = encrypted_with(old);
  ASSERT_EQ(Setting({"aesgcm:b", "aesgcm:a"}).run(keyring, both), "");
  EXPECT_EQ(both.seed_for(kSecretKey), old.seed_for(kSecretKey)) << "no value is written again";
  EXPECT_EQ(both.rules_digest(), old.rules_digest());
  ASSERT_EQ(keyring.seeds.size(), 1u);
  // The old one is not needed any more.
  ASSERT_EQ(Setting({"aesgcm:b"}).run(keyring, fresh), "");
  std::string out;
  EXPECT_EQ(fresh.decrypt(kRowContext, ciphertext, out), Keys::DecryptResult::kOk);
}

TEST(Keys, RenewedSeedsProtectWhatIsWrittenFromThenOn) {
  Setting setting{"aesgcm:a"};
  Keyring keyring;
  Keys before, after, last;
  ASSERT_EQ(setting.run(keyring, before), "");
  const std::string ciphertext = encrypted_with(before);
  ASSERT_EQ(setting.run(keyring, after, {.rotate = true}), "");
  EXPECT_NE(after.seed_for(kSecretKey), before.seed_for(kSecretKey));
  EXPECT_NE(after.rules_digest(), before.rules_digest());
  std::string out;
  EXPECT_EQ(after.decrypt(kRowContext, ciphertext, out), Keys::DecryptResult::kOk);
  keyring = after.portable_keyring();
  ASSERT_EQ(keyring.seeds.size(), 1u);
  ASSERT_EQ(setting.run(keyring, last), "");
  EXPECT_EQ(last.decrypt(kRowContext, ciphertext, out), Keys::DecryptResult::kUnknownSeed);
  EXPECT_THAT(Setting({"identity", "aesgcm:a"}).run(keyring, last, {.rotate = true}),
              HasSubstr("encrypts no resources"));
}

// Instances that share a store reload their configurations at different times.
TEST(Keys, AKeyThatAnotherProcessLacksWaits) {
  Keyring keyring;
  Keys keys, old;
  ASSERT_EQ(Setting({"aesgcm:a"}).run(keyring, keys, Setting({"identity"}).as_peer()), "");
  EXPECT_FALSE(keys.encrypts());
  EXPECT_THAT(keys.postponed(), HasSubstr("instance b"));
  EXPECT_TRUE(keyring.seeds.empty());
  ASSERT_EQ(Setting({"aesgcm:a"}).run(keyring, old), "");
  EXPECT_EQ(old.postponed(), "");
  const Keyring stored = keyring;
  ASSERT_EQ(
      Setting({"secretbox:b", "aesgcm:a"}).run(keyring, keys, Setting({"aesgcm:a"}).as_peer()), "");
  EXPECT_EQ(keys.rules_digest(), old.rules_digest());
  EXPECT_NE(keys.postponed(), "");
  EXPECT_EQ(keyring.seeds[0].copies[0], stored.seeds[0].copies[0])
      << "who has the old key alone can start";
  ASSERT_EQ(Setting({"secretbox:b", "aesgcm:a"}).run(keyring, keys), "");
  EXPECT_EQ(keys.postponed(), "");
  EXPECT_THAT(keyring.seeds[0].key(), HasSubstr("secretbox/b/"));
}

TEST(Keys, AKeyThatProtectsDataMustBeThere) {
  Keyring keyring;
  Keys keys;
  ASSERT_EQ(Setting({"aesgcm:a"}).run(keyring, keys), "");
  EXPECT_THAT(Setting({"aesgcm:b"}).run(keyring, keys), HasSubstr(keyring.seeds[0].key()));
  EXPECT_THAT(Setting({"identity"}).run(keyring, keys), HasSubstr("aesgcm/a/"));
}

TEST(Keys, IdentityFirstWritesPlainAndStillReads) {
  Keyring keyring;
  Keys encrypting, plain;
  ASSERT_EQ(Setting({"secretbox:a"}).run(keyring, encrypting), "");
  ASSERT_EQ(Setting({"identity", "secretbox:a"}).run(keyring, plain), "");
  EXPECT_FALSE(plain.encrypts());
  std::string out;
  EXPECT_EQ(plain.decrypt(kRowContext, encrypted_with(encrypting), out), Keys::DecryptResult::kOk);
  keyring = plain.portable_keyring();
  EXPECT_TRUE(keyring.seeds.empty());
}

TEST(Keys, ASeedOfAnotherNumberOrKeyIsRefused) {
  for (const char* provider : {"aesgcm:a", "aescbc:a", "secretbox:a"}) {
    Keyring keyring;
    Keys keys;
    ASSERT_EQ(Setting({provider}).run(keyring, keys), "");
    Keyring renamed = keyring, changed = keyring;
    renamed.seeds[0].id = SeedId(7);
    changed.seeds[0].copies[0].bytes[20] =
        static_cast<char>(changed.seeds[0].copies[0].bytes[20] ^ 1);
    EXPECT_THAT(Setting({provider}).run(renamed, keys), HasSubstr("cannot decrypt"));
    EXPECT_THAT(Setting({provider}).run(changed, keys), HasSubstr("cannot decrypt"));
  }
}

TEST(Keyring, RoundTripAndCorruption) {
  const SeedId id(UINT64_MAX >> 1);
  const WrappedSeed seed{
      id, {{"aesgcm/a/1", std::string("\0\xff", 2)}, {"kms/v/1", "x", "/v"}}, 12};
  const Keyring keyring{{seed}, "ab", 3, {{"/a\xff", id, true}, {"/b", SeedId()}}, 2, 1};
  Keyring out;
  const std::string text = encode(keyring);
  ASSERT_TRUE(decode(text, out));
  EXPECT_EQ(out, keyring);
  for (size_t size = 0; size + 2 < text.size(); ++size)
    EXPECT_FALSE(decode(text.substr(0, size), out)) << size;
  Keyring unsorted = keyring, dangling = keyring;
  std::swap(unsorted.rules[0], unsorted.rules[1]);
  dangling.seeds.clear();
  EXPECT_FALSE(decode(encode(unsorted), out));
  EXPECT_FALSE(decode(encode(dangling), out));
}

// A deeply nested value that was followed by another field overflowed the stack.
TEST(Keyring, DeepNestingIsRejected) {
  const std::string nested = std::string(100'000, '[') + std::string(100'000, ']');
  Keyring out;
  EXPECT_FALSE(decode(R"({"seeds":)" + nested + R"(,"format":1,"settled":""})", out));
}

// Secrets under another --etcd-prefix were stored in plaintext.
TEST(OtherRoots, FollowTheRuleOfTheirResource) {
  Setting setting({"aesgcm:a"});
  setting.configured.configuration.root = "/registry/";
  Keyring keyring;
  Keys keys;
  ASSERT_EQ(setting.run(keyring, keys), "");
  for (const char* key :
       {"/kubernetes.io/secrets/shop/a", "/secrets/shop/a", "/registry/tenant/secrets/shop/a",
        "/a/b.example.com/c/d/secrets/shop/a", "/registry/prod.example.com/secrets/shop/a",
        "/registry/events/secrets/shop/a"})
    EXPECT_EQ(keys.seed_for(key), keys.seed_for(kSecretKey)) << key;
  for (const char* key : {"/registry/pods/secrets/a", "/registry/example.com/widgets/shop/a",
                          "/tenant/pods/shop/secrets", "/service/db/leader", "secrets", ""})
    EXPECT_EQ(keys.seed_for(key), SeedId()) << key;

  // A command that has the keys need not know the server's prefix.
  Keyring stored;
  ASSERT_TRUE(decode(encode(keyring), stored));
  setting.configured.configuration.root = "/other/";
  const absl::StatusOr<Keys> read = unwrap_keyring(setting.configured, {}, stored);
  EXPECT_NE(read->seed_for("/tenant/secrets/shop/a"), SeedId());
}

TEST(OtherRoots, PlaintextOfAnEarlierReleaseIsEncryptedAndNotRefused) {
  Setting setting({"aesgcm:a"});
  setting.configured.configuration.root = "/registry/";
  Keyring keyring;
  Keys keys;
  ASSERT_EQ(setting.run(keyring, keys), "");
  keyring.rules.at(0).complete = true;
  ASSERT_EQ(setting.run(keyring, keys), "");
  EXPECT_FALSE(keys.admit_plaintext(kSecretKey).ok());
  EXPECT_FALSE(keys.found_plaintext());
  EXPECT_TRUE(keys.admit_plaintext("/tenant/secrets/shop/a").ok());
  EXPECT_TRUE(keys.found_plaintext());
}

}  // namespace
}  // namespace keelson::crypt
