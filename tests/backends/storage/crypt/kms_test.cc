// The key manager with a KMS plugin: outages, KEK rotation, and the grace period for writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "backends/storage/crypt/keys/key_manager.h"
#include "shim/os/system.h"
#include "tests/backends/storage/crypt/fake_kms.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;

constexpr std::string_view kKms = "  - kms: {apiVersion: v2, name: vault, endpoint: 'unix:///v'}\n";
constexpr std::string_view kLocal =
    "  - aesgcm: {keys: [{name: a, secret: MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=}]}\n";
constexpr std::string_view kKmsProtectedKey = "/registry/secrets/a",
                           kOther = "/registry/configmaps/a";
const DataContext kKmsContext{DataContext::Kind::kRow, 7, 0, kKmsProtectedKey};

class KmsTest : public testing::Test {
 protected:
  KmsTest() {
    EXPECT_TRUE(disk.make_dir("/etc", 0700).ok());
    EXPECT_TRUE(disk.make_dir("/data", 0700).ok());
    write({kKms});
  }
  // Providers of secrets; configmaps have the local key.
  void write(std::initializer_list<std::string_view> providers) {
    std::string text =
        "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
        "- resources: [configmaps]\n  providers:\n" +
        std::string(kLocal) + "- resources: [secrets]\n  providers:\n";
    for (std::string_view each : providers) text += each;
    const std::unique_ptr<base::File> file =
        disk.open("/etc/enc.yaml", base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  std::unique_ptr<KeyManager> key_manager() {
    registries.emplace_back();
    return std::make_unique<KeyManager>(
        KeyManagerOptions{.file = "/etc/enc.yaml",
                          .kms_retry_interval = std::chrono::milliseconds(1)},
        KeyManagerDeps{disk, digests, clock, logger, registries.back(), &kms});
  }
  // A server that has encrypted a value.
  std::unique_ptr<KeyManager> running() {
    auto out = key_manager();
    EXPECT_OK(out->open(seeds));
    if (ciphertext.empty())
      out->keys()->encrypt(out->keys()->seed_for(kKmsProtectedKey), kKmsContext, "secret",
                           ciphertext);
    return out;
  }
  void expect_decrypts(const KeyManager& key_manager) {
    std::string out;
    EXPECT_EQ(key_manager.keys()->decrypt(kKmsContext, ciphertext, out), Keys::DecryptResult::kOk);
    EXPECT_EQ(out, "secret");
  }
  std::vector<WrappedSeed> wrapped() { return seeds.read().value().seeds; }
  void pass(base::Duration time, KeyManager& key_manager) {
    clock.advance(time);
    key_manager.poll();
  }

  tests::SimDisk disk{1};
  os::OpenSslDigests digests;
  tests::ManualClock clock;
  tests::QuietLogger logger;
  std::deque<base::Registry> registries;  // of each server
  FakeKms kms;
  KeyringFile seeds{disk, "/data/seeds.json"};
  std::string ciphertext;
};

TEST_F(KmsTest, ASeedIsWrappedOnceAndOpenedAtTheNextStart) {
  running();
  EXPECT_EQ(kms.calls["Encrypt"], 1);
  EXPECT_EQ(kms.calls["Decrypt"], 1) << "a new copy is proven";
  expect_decrypts(*running());
  EXPECT_EQ(kms.calls["Encrypt"], 1);
  EXPECT_EQ(kms.calls["Decrypt"], 2);
  EXPECT_THAT(wrapped(), Contains(testing::Property(&WrappedSeed::key, "kms/vault/key-1")));
}

TEST_F(KmsTest, KekRotationRewrapsSeedsAndRewritesNoValue) {
  auto key_manager = running();
  key_manager->finish_reencryption(*key_manager->keys());
  const SeedId before = key_manager->keys()->seed_for(kKmsProtectedKey);
  kms.key_id = "key-2";
  pass(seconds(59), *key_manager);
  EXPECT_EQ(kms.calls["Encrypt"], 1) << "asked once a minute";
  pass(seconds(1), *key_manager);
  EXPECT_EQ(key_manager->keys()->seed_for(kKmsProtectedKey), before);
  EXPECT_FALSE(key_manager->reencryption_pending());
  EXPECT_THAT(logger.messages(), Contains(HasSubstr("rotated its key")));
  kms.lost["key-1"];
  expect_decrypts(*running());
}

// The old KEK may already be lost, so a seed that is in memory is not unwrapped again.
TEST_F(KmsTest, AKeyThatIsLostIsExchangedWhileTheServerRuns) {
  auto key_manager = running();
  kms.lost["key-1"];
  EXPECT_THAT(
      error_message(this->key_manager()->open(seeds)),
      AllOf(HasSubstr("kms/vault/key-1"), HasSubstr("plugin vault"), HasSubstr("no such key")));
  write({kLocal, kKms});
  key_manager->poll();
  EXPECT_EQ(key_manager->warning(), "");
  write({kLocal});
  kms.unreachable = true;
  expect_decrypts(*running());
}

TEST_F(KmsTest, AnUnreachablePluginIsWaitedFor) {
  kms.unreachable = true;
  int attempts = 0;
  kms.before_call = [&] {
    clock.advance(seconds(2));
    kms.unreachable = ++attempts < 12;
  };
  running();
  EXPECT_EQ(attempts, 14) << "the last two are Encrypt and Decrypt";
  const std::vector<std::string> told = logger.messages();
  EXPECT_EQ(std::count(told.begin(), told.end(), "waiting for KMS plugin before starting"), 2)
      << "at once, then each 10 s";
}

TEST_F(KmsTest, AnotherKeyOfTheSameNameIsRefused) {
  running();
  // Like a different KMS with the same key ID: Decrypt returns different bytes.
  const std::vector<WrappedSeed> before = wrapped();
  ASSERT_OK(seeds.update([](Keyring& keyring) {
    for (WrappedSeed& seed : keyring.seeds) {
      v2::EncryptResponse inside;
      if (!seed.key().starts_with("kms/")) continue;
      EXPECT_TRUE(inside.ParseFromString(seed.copies[0].bytes));
      inside.mutable_ciphertext()->front() ^= 1;
      seed.copies[0].bytes = inside.SerializeAsString();
    }
    return absl::OkStatus();
  }));
  EXPECT_NE(wrapped(), before);
  EXPECT_THAT(error_message(key_manager()->open(seeds)),
              AllOf(HasSubstr("kms/vault/key-1"), HasSubstr("plugin vault")));
}

TEST_F(KmsTest, InvalidResponsesFailStartup) {
  const auto start = [&] {
    std::string error = error_message(key_manager()->open(seeds));
    EXPECT_THAT(error, HasSubstr("KMS plugin vault"));
    EXPECT_TRUE(wrapped().empty());
    return error;
  };
  kms.version = "v7";
  EXPECT_THAT(start(), HasSubstr("v7"));
  kms.version = "v2";
  kms.encrypts_with = "key-7";
  EXPECT_THAT(start(), AllOf(HasSubstr("key-7"), HasSubstr("key-1")));
  kms.encrypts_with = "";
  kms.failing = "Encrypt";
  EXPECT_THAT(start(), HasSubstr("injected failure"));
  kms.failing = "";
  kms.annotations["no domain"];
  EXPECT_THAT(start(), HasSubstr("domain name"));
}

// Its key changed between the two calls.
TEST_F(KmsTest, AStartMeetsAChangeOfTheKey) {
  kms.encrypts_with = "key-2";
  kms.before_call = [&] {
    if (kms.calls["Encrypt"] == 1) kms.key_id = "key-2";
  };
  running();
  EXPECT_THAT(wrapped(), Contains(testing::Property(&WrappedSeed::key, "kms/vault/key-2")));
}

// Like instances that share a database: one rewraps the seeds, and the other refreshes.
TEST_F(KmsTest, TwoServersFollowAChangeOfTheKey) {
  auto first = running(), second = running();
  kms.key_id = "key-2";
  pass(minutes(1), *first);
  const std::vector<WrappedSeed> after = wrapped();
  EXPECT_THAT(after, Contains(testing::Property(&WrappedSeed::key, "kms/vault/key-2")));
  EXPECT_OK(second->refresh());
  second->poll();
  EXPECT_EQ(second->warning(), "");
  EXPECT_OK(first->refresh());
  first->poll();
  EXPECT_EQ(second->keys()->seed_for(kKmsProtectedKey), first->keys()->seed_for(kKmsProtectedKey));
  for (const WrappedSeed& seed : wrapped())
    EXPECT_THAT(seed.key(), testing::Not(HasSubstr("key-1"))) << "nobody wraps back";
  expect_decrypts(*second);
}

TEST_F(KmsTest, ANameWithASlashIsItsOwn) {
  const auto key = [&](const std::string& name) {
    Provider plugin;
    plugin.name = name;
    return make_kms_kek(KmsClient(plugin, kms), "k", std::make_shared<KmsLoad>());
  };
  EXPECT_TRUE(key("a")->matches("kms/a/another"));
  EXPECT_FALSE(key("a")->matches(key("a/b")->id()));
  EXPECT_FALSE(key("a%2Fb")->matches(key("a/b")->id()));
  EXPECT_EQ(key("a")->family(), "kms/a/*");
}

TEST_F(KmsTest, WritesContinueForThreeMinutes) {
  auto key_manager = running();
  pass(minutes(1), *key_manager);
  kms.unreachable = true;
  clock.advance(minutes(1));
  key_manager->poll();
  EXPECT_THAT(registries.back().text(), HasSubstr("keelson_encryption_kms_failing 1"));
  clock.advance(minutes(2) - base::Duration(1));
  EXPECT_OK(key_manager->check_writable(kKmsProtectedKey));
  clock.advance(base::Duration(1));
  EXPECT_THAT(error_message(key_manager->check_writable(kKmsProtectedKey)),
              HasSubstr("KMS plugin vault"));
  EXPECT_OK(key_manager->check_writable(kOther)) << "another key protects it";
  EXPECT_OK(key_manager->check_writable("/registry/pods/a"));
  expect_decrypts(*key_manager);
  EXPECT_THAT(key_manager->warning(), HasSubstr("connection refused"));
  EXPECT_THAT(key_manager->key_status().value().warning, HasSubstr("connection refused"));
  EXPECT_THAT(registries.back().text(), HasSubstr("keelson_encryption_config_refused 0"));
  kms.unreachable = false;
  pass(seconds(2), *key_manager);
  EXPECT_OK(key_manager->check_writable(kKmsProtectedKey));
  EXPECT_THAT(logger.messages(), Contains(HasSubstr("healthy again")));
  EXPECT_THAT(registries.back().text(), HasSubstr("keelson_encryption_kms_failing 0"));
}

TEST_F(KmsTest, ASecondaryPluginBlocksNothing) {
  write({kLocal, kKms});
  kms.unreachable = true;
  auto key_manager = running();
  clock.advance(minutes(10));
  key_manager->poll();
  EXPECT_OK(key_manager->check_writable(kKmsProtectedKey));
  EXPECT_THAT(key_manager->warning(), HasSubstr("KMS plugin vault")) << "it has no copy yet";
  kms.unreachable = false;
  key_manager->poll();
  EXPECT_EQ(key_manager->warning(), "");
  EXPECT_EQ(wrapped().at(0).copies.size(), 2u);
}

// A key service that was still locked at boot ended the start.
TEST_F(KmsTest, AnUnhealthyPluginIsWaitedFor) {
  running();
  kms.before_call = [&] { kms.healthz = kms.calls["Status"] < 10 ? "sealed" : "ok"; };
  expect_decrypts(*running());
  EXPECT_THAT(logger.messages(), Contains("waiting for KMS plugin before starting"));
}

TEST_F(KmsTest, ARestoreOnlyDecrypts) {
  running();
  kms.key_id = "key-2";
  kms.calls.clear();
  const auto reader = key_manager();
  ASSERT_OK(reader->open_read_only(seeds));
  expect_decrypts(*reader);
  EXPECT_THAT(kms.calls, testing::ElementsAre(testing::Pair("Decrypt", 1)));
}

TEST_F(KmsTest, AnAbsentPluginIsNotWaitedForIfAnotherKeyWorks) {
  write({kKms, kLocal});
  running();
  kms.unreachable = true;
  kms.calls.clear();
  ASSERT_OK(key_manager()->open_read_only(seeds));
  EXPECT_TRUE(kms.calls.empty());
  const auto server = running();
  expect_decrypts(*server);
  EXPECT_THAT(server->warning(), HasSubstr("connection refused"));
  kms.unreachable = false;
  pass(seconds(2), *server);
  EXPECT_EQ(server->warning(), "");
}

TEST_F(KmsTest, AReloadThatAPluginFailsIsTriedAgain) {
  write({kLocal});
  auto key_manager = running();
  const std::shared_ptr<const Keys> before = key_manager->keys();
  write({kKms, kLocal});
  kms.failing = "Encrypt";
  key_manager->poll();
  EXPECT_THAT(key_manager->warning(),
              AllOf(HasSubstr("KMS plugin vault"), HasSubstr("injected failure")));
  EXPECT_THAT(registries.back().text(), HasSubstr("keelson_encryption_config_refused 1"));
  EXPECT_EQ(key_manager->keys(), before);
  kms.failing = "";
  pass(seconds(9), *key_manager);
  EXPECT_EQ(key_manager->keys(), before);
  pass(seconds(1), *key_manager);
  EXPECT_EQ(key_manager->warning(), "");
  EXPECT_NE(key_manager->keys()->seed_for(kKmsProtectedKey), before->seed_for(kKmsProtectedKey));
  expect_decrypts(*key_manager);
}

}  // namespace
}  // namespace keelson::crypt
