// Loading and reloading of the configuration file.
#include "backends/crypt/keys/key_manager.h"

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
    std::unique_ptr<base::File> file;
    ASSERT_TRUE(disk.open("/etc/enc.yaml", base::OpenMode::kCreate, 0600, file).ok());
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  std::unique_ptr<Keeper> keeper(const std::string& file = "/etc/enc.yaml") {
    return std::make_unique<Keeper>(KeeperOptions{.file = file},
                                    KeeperParts{disk, digests, clock, logger, metrics});
  }

  tests::SimDisk disk{1};
  os::OpenSslDigests digests;
  tests::ManualClock clock;
  tests::QuietLogger logger;
  base::Registry metrics;
  SeedFile seeds{disk, "/data/seeds.json"};
};

constexpr std::string_view kKey = "/registry/secrets/a";

TEST_F(KeyManagerTest, AChangedFileIsApplied) {
  write(configuration({"a"}));
  auto keeper = this->keeper();
  ASSERT_OK(keeper->open(seeds));
  const SeedId before = keeper->keys()->writer(kKey);
  keeper->look();
  EXPECT_EQ(keeper->keys()->writer(kKey), before);
  write(configuration({"b", "a"}));
  keeper->look();
  EXPECT_EQ(keeper->keys()->writer(kKey), before) << "another key, the same seed";
  EXPECT_EQ(keeper->complaint(), "");
  ASSERT_OK(keeper->rotate());
  EXPECT_NE(keeper->keys()->writer(kKey), before);
  EXPECT_TRUE(keeper->due());
  keeper->settle(*keeper->keys());
  EXPECT_FALSE(keeper->due());
  // The next start needs the new key alone.
  write(configuration({"b"}));
  auto next = this->keeper();
  ASSERT_OK(next->open(seeds));
  EXPECT_FALSE(next->due());
}

TEST_F(KeyManagerTest, ABadFileChangesNothing) {
  write(configuration({"a"}));
  auto keeper = this->keeper();
  ASSERT_OK(keeper->open(seeds));
  const std::shared_ptr<const Keys> before = keeper->keys();
  for (const std::string& bad : {std::string("kind: Pod\n"), configuration({"b"}), std::string()}) {
    write(bad);
    keeper->look();
    EXPECT_NE(keeper->complaint(), "") << bad;
    EXPECT_EQ(keeper->keys(), before);
  }
  ASSERT_TRUE(disk.remove("/etc/enc.yaml").ok());
  keeper->look();
  EXPECT_THAT(keeper->complaint(), HasSubstr("/etc/enc.yaml"));
  write(configuration({"a"}));
  keeper->look();
  EXPECT_EQ(keeper->complaint(), "");
}

TEST_F(KeyManagerTest, OpeningReadOnlyChangesNothing) {
  write(configuration({"a"}));
  auto keeper = this->keeper();
  ASSERT_OK(keeper->open(seeds));
  const std::string before = disk.contents("/data/seeds.json");
  std::string ciphertext, opened;
  const Place context{Place::Kind::kRow, 1, 0, kKey};
  keeper->keys()->seal(keeper->keys()->writer(kKey), context, "text", ciphertext);
  write(configuration({"b", "a"}));
  auto reader = this->keeper();
  ASSERT_OK(reader->open_to_read(seeds));
  EXPECT_EQ(reader->keys()->open(context, ciphertext, opened), Keys::Opened::kOpened);
  EXPECT_EQ(opened, "text");
  EXPECT_EQ(disk.contents("/data/seeds.json"), before);
}

// A snapshot includes only the seeds that its values need.
TEST_F(KeyManagerTest, KeysAreExportedWithTheirSeeds) {
  write(configuration({"a"}));
  auto keeper = this->keeper();
  ASSERT_OK(keeper->open(seeds));
  write(configuration({"b", "a"}));
  keeper->look();
  std::shared_ptr<const Keys> keys;
  SeedBook keyring;
  ASSERT_OK(keeper->share(keys, keyring));
  EXPECT_EQ(keys, keeper->keys());
  ASSERT_EQ(keyring.seeds.size(), 1u);
  EXPECT_EQ(keyring.seeds[0].id, keys->writer(kKey));
  write(configuration({"b"}));
  SeedCopy copy(keyring);
  auto other = this->keeper();
  ASSERT_OK(other->open_to_read(copy));
  EXPECT_EQ(other->keys()->writer(kKey), keys->writer(kKey));
}

// A provider that cannot encrypt must not leave plain text behind.
TEST_F(KeyManagerTest, KmsIsRefusedWhereNoPluginCanBeCalled) {
  write(
      "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
      "- resources: [secrets]\n  providers:\n"
      "  - kms: {apiVersion: v2, name: vault, endpoint: 'unix:///run/vault.sock'}\n");
  EXPECT_THAT(error_message(keeper()->open(seeds)), HasSubstr("KMS plugin vault"));
}

TEST_F(KeyManagerTest, EncryptedDataIsNotServedWithoutTheFile) {
  write(configuration({"a"}));
  ASSERT_OK(keeper()->open(seeds));
  EXPECT_THAT(error_message(keeper("")->open(seeds)), HasSubstr("--encryption-config"));
  EXPECT_THAT(error_message(keeper("/etc/none")->open(seeds)), HasSubstr("/etc/none"));
}

TEST_F(KeyManagerTest, ASeedThatCannotBeStoredIsNotUsed) {
  write(configuration({"a"}));
  disk.die_after(1);
  EXPECT_FALSE(keeper()->open(seeds).ok());
}

}  // namespace
}  // namespace keelson::crypt
