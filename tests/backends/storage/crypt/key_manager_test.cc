// Loading and reloading of the configuration file.
#include "backends/storage/crypt/keys/key_manager.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "shim/os/system.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

using testing::HasSubstr;

std::string configuration(std::initializer_list<std::string> keys) {
  std::string out =
      "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
      "- resources: [secrets]\n  providers:\n  - aesgcm:\n      keys:\n";
  for (const std::string& key : keys) {
    out += "      - {name: " + key +
           ", secret: " + absl::Base64Escape(std::string(32 - key.size(), '.') + key) + "}\n";
  }
  return out;
}

class KeyManagerTest : public testing::Test {
 protected:
  KeyManagerTest() {
    EXPECT_TRUE(disk.make_dir("/etc", 0700).ok());
    EXPECT_TRUE(disk.make_dir("/data", 0700).ok());
  }
  void write(const std::string& text) {
    const std::unique_ptr<base::File> file =
        disk.open("/etc/enc.yaml", base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  std::unique_ptr<KeyManager> key_manager(const std::string& file = "/etc/enc.yaml") {
    return std::make_unique<KeyManager>(KeyManagerOptions{.file = file},
                                        KeyManagerDeps{disk, digests, clock, logger, metrics});
  }

  tests::SimDisk disk{1};
  os::OpenSslDigests digests;
  tests::ManualClock clock;
  tests::QuietLogger logger;
  base::Registry metrics;
  KeyringFile seeds{disk, "/data/seeds.json"};
};

constexpr std::string_view kKey = "/registry/secrets/a";

TEST_F(KeyManagerTest, AChangedFileIsApplied) {
  write(configuration({"a"}));
  auto key_manager = this->key_manager();
  ASSERT_OK(key_manager->open(seeds));
  const SeedId before = key_manager->keys()->seed_for(kKey);
  key_manager->poll();
  EXPECT_EQ(key_manager->keys()->seed_for(kKey), before);
  write(configuration({"b", "a"}));
  key_manager->poll();
  EXPECT_EQ(key_manager->keys()->seed_for(kKey), before) << "another key, the same seed";
  EXPECT_EQ(key_manager->warning(), "");
  ASSERT_OK(key_manager->rotate());
  EXPECT_NE(key_manager->keys()->seed_for(kKey), before);
  EXPECT_TRUE(key_manager->reencryption_pending());
  key_manager->finish_reencryption(*key_manager->keys());
  EXPECT_FALSE(key_manager->reencryption_pending());
  // The next start needs the new key alone.
  write(configuration({"b"}));
  auto next = this->key_manager();
  ASSERT_OK(next->open(seeds));
  EXPECT_FALSE(next->reencryption_pending());
}

TEST_F(KeyManagerTest, ABadFileChangesNothing) {
  write(configuration({"a"}));
  auto key_manager = this->key_manager();
  ASSERT_OK(key_manager->open(seeds));
  const std::shared_ptr<const Keys> before = key_manager->keys();
  for (const std::string& bad : {std::string("kind: Pod\n"), configuration({"b"}), std::string()}) {
    write(bad);
    key_manager->poll();
    EXPECT_NE(key_manager->warning(), "") << bad;
    EXPECT_EQ(key_manager->keys(), before);
  }
  ASSERT_TRUE(disk.remove("/etc/enc.yaml").ok());
  key_manager->poll();
  EXPECT_THAT(key_manager->warning(), HasSubstr("/etc/enc.yaml"));
  write(configuration({"a"}));
  key_manager->poll();
  EXPECT_EQ(key_manager->warning(), "");
}

TEST_F(KeyManagerTest, OpeningReadOnlyChangesNothing) {
  write(configuration({"a"}));
  auto key_manager = this->key_manager();
  ASSERT_OK(key_manager->open(seeds));
  const std::string before = disk.contents("/data/seeds.json");
  std::string ciphertext, opened;
  const DataContext context{DataContext::Kind::kRow, 1, 0, kKey};
  key_manager->keys()->encrypt(key_manager->keys()->seed_for(kKey), context, "text", ciphertext);
  write(configuration({"b", "a"}));
  auto reader = this->key_manager();
  ASSERT_OK(reader->open_read_only(seeds));
  EXPECT_EQ(reader->keys()->decrypt(context, ciphertext, opened), Keys::DecryptResult::kOk);
  EXPECT_EQ(opened, "text");
  EXPECT_EQ(disk.contents("/data/seeds.json"), before);
}

// A snapshot includes only the seeds that its values need.
TEST_F(KeyManagerTest, KeysAreExportedWithTheirSeeds) {
  write(configuration({"a"}));
  auto key_manager = this->key_manager();
  ASSERT_OK(key_manager->open(seeds));
  write(configuration({"b", "a"}));
  key_manager->poll();
  std::shared_ptr<const Keys> keys;
  Keyring keyring;
  ASSERT_OK(key_manager->export_keys(keys, keyring));
  EXPECT_EQ(keys, key_manager->keys());
  ASSERT_EQ(keyring.seeds.size(), 1u);
  EXPECT_EQ(keyring.seeds[0].id, keys->seed_for(kKey));
  write(configuration({"b"}));
  MemoryKeyringStore copy(keyring);
  auto other = this->key_manager();
  ASSERT_OK(other->open_read_only(copy));
  EXPECT_EQ(other->keys()->seed_for(kKey), keys->seed_for(kKey));
}

// A provider that cannot encrypt must not leave plain text behind.
TEST_F(KeyManagerTest, KmsIsRefusedWhereNoPluginCanBeCalled) {
  write(
      "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
      "- resources: [secrets]\n  providers:\n"
      "  - kms: {apiVersion: v2, name: vault, endpoint: 'unix:///run/vault.sock'}\n");
  EXPECT_THAT(error_message(key_manager()->open(seeds)), HasSubstr("KMS plugin vault"));
}

TEST_F(KeyManagerTest, EncryptedDataIsNotServedWithoutTheFile) {
  write(configuration({"a"}));
  ASSERT_OK(key_manager()->open(seeds));
  EXPECT_THAT(error_message(key_manager("")->open(seeds)), HasSubstr("--encryption-config"));
  EXPECT_THAT(error_message(key_manager("/etc/none")->open(seeds)), HasSubstr("/etc/none"));
}

TEST_F(KeyManagerTest, ASeedThatCannotBeStoredIsNotUsed) {
  write(configuration({"a"}));
  disk.die_after(1);
  EXPECT_FALSE(key_manager()->open(seeds).ok());
}

}  // namespace
}  // namespace keelson::crypt
