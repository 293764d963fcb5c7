// Encryption of WAL entries and snapshots, and re-encryption after a key change.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "absl/strings/escaping.h"
#include "api/base/wire.h"
#include "backends/native/replication/received_snapshot.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kCanary = "canary-in-the-mine";

std::string put(std::string_view key, std::string_view value) {
  std::string request, command;
  base::wire::append_bytes(request, 1, key);
  base::wire::append_bytes(request, 2, value);
  base::wire::append_message(command, 4, request);
  return command;
}

class LogEncryptionTest : public testing::Test {
 protected:
  LogEncryptionTest() { EXPECT_TRUE(disk.make_dir("/etc", 0700).ok()); }

  void configure(const std::string& providers) {
    const std::string text =
        "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
        "- resources: [secrets]\n  providers:\n" +
        providers;
    const std::unique_ptr<base::File> file =
        disk.open("/etc/enc.yaml", base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  static std::string key(char name) {
    return std::string("  - aesgcm: {keys: [{name: ") + name +
           ", secret: " + absl::Base64Escape(std::string(32, name)) + "}]}\n";
  }
  std::unique_ptr<crypt::KeyManager> key_manager(const std::string& file = "/etc/enc.yaml") {
    return std::make_unique<crypt::KeyManager>(
        crypt::KeyManagerOptions{.file = file},
        crypt::KeyManagerDeps{disk, digests, clock, logger, metrics});
  }
  static void write(Life& life, uint64_t first, std::string_view key) {
    for (uint64_t id = first; id < first + 10; ++id) {
      backends::Proposal proposal;
      proposal.id = id;
      proposal.data = put(key, kCanary);
      std::vector<backends::Proposal> batch;
      batch.push_back(std::move(proposal));
      life.propose(std::move(batch));
      life.listener.settle();
    }
  }
  std::string log_files() {
    const std::vector<std::string> names = disk.list("/data/member/wal").value();
    std::string out;
    for (const std::string& name : names) out += disk.contents("/data/member/wal/" + name);
    return out;
  }
  // Waits for re-encryption, applying entries as the store would.
  static bool wait_for_reencryption(Life& life, crypt::KeyManager& key_manager) {
    for (int i = 0; i < 500 && key_manager.reencryption_pending(); ++i) {
      life.log().on_applied(life.log().status().last);
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    return !key_manager.reencryption_pending();
  }

  SimDisk disk{1};
  os::OpenSslDigests digests;
  ManualClock clock;
  QuietLogger logger;
  base::Registry metrics;
};

TEST_F(LogEncryptionTest, EncryptsEntriesOfProtectedKeys) {
  configure(key('a'));
  History written;
  {
    const auto key_manager = this->key_manager();
    Life life(disk, Life::small(), key_manager.get());
    ASSERT_OK(life.start());
    write(life, 1, "/registry/secrets/a");
    EXPECT_THAT(log_files(), Not(HasSubstr(kCanary)));
    write(life, 100, "/registry/pods/a");
    EXPECT_THAT(log_files(), HasSubstr(kCanary)) << "what is not protected is there to be found";
    written = life.listener.history();
  }
  {
    const auto key_manager = this->key_manager();
    Life life(disk, Life::small(), key_manager.get());
    ASSERT_OK(life.start());
    const History now = life.listener.history();
    for (const auto& [index, kept] : written) EXPECT_EQ(now.at(index), kept);
  }
  const auto none = key_manager("");
  EXPECT_THAT(error_message(Life(disk, Life::small(), none.get()).start()),
              HasSubstr("--encryption-config"));
  EXPECT_THAT(error_message(Life(disk).start()), HasSubstr("is encrypted"));
}

TEST_F(LogEncryptionTest, EncryptsExistingData) {
  {
    Life life(disk);
    ASSERT_OK(life.start());
    write(life, 1, "/registry/secrets/a");
  }
  ASSERT_THAT(log_files(), HasSubstr(kCanary));
  configure(key('a'));
  const auto key_manager = this->key_manager();
  Life life(disk, Life::small(), key_manager.get());
  ASSERT_OK(life.start());
  ASSERT_TRUE(wait_for_reencryption(life, *key_manager));
  EXPECT_THAT(log_files(), Not(HasSubstr(kCanary)));
  EXPECT_FALSE(life.fatal());
}

TEST_F(LogEncryptionTest, NeedsNoKeyAfterDecryption) {
  configure(key('a'));
  {
    const auto key_manager = this->key_manager();
    Life life(disk, Life::small(), key_manager.get());
    ASSERT_OK(life.start());
    write(life, 1, "/registry/secrets/a");
    ASSERT_TRUE(wait_for_reencryption(life, *key_manager));
    configure("  - identity: {}\n" + key('a'));
    key_manager->poll();
    ASSERT_TRUE(key_manager->reencryption_pending());
    ASSERT_TRUE(wait_for_reencryption(life, *key_manager));
  }
  EXPECT_OK(Life(disk).start());
}

TEST_F(LogEncryptionTest, AFileEditedOnAFullDiskIsAppliedOnceThereIsSpace) {
  configure(key('a'));
  const auto key_manager = this->key_manager();
  Life life(disk, Life::small(), key_manager.get());
  ASSERT_OK(life.start());
  life.log().stop();
  configure(key('b') + key('a'));
  const uint64_t room = disk.free_bytes("/").value();
  disk.set_capacity(UINT64_MAX - room);
  key_manager->poll();
  ASSERT_THAT(key_manager->warning(), HasSubstr("seeds.json"));
  disk.set_capacity(UINT64_MAX);
  key_manager->poll();
  EXPECT_EQ(key_manager->warning(), "");
  EXPECT_THAT(key_manager->keys()->keyring().seeds.at(0).key(), HasSubstr("aesgcm/b/"));
}

TEST_F(LogEncryptionTest, ASnapshotIsRefusedIfTheKeysChangeDuringItsTransfer) {
  {
    std::promise<model::Error> saved;
    Life life(disk);
    ASSERT_OK(life.start());
    write(life, 1, "/registry/secrets/a");
    life.log().storage().reclaim([&](model::Error error) { saved.set_value(error); });
    ASSERT_EQ(saved.get_future().get(), model::Error::kNone);
  }
  configure(key('a') + key('b'));
  const auto key_manager = this->key_manager();
  os::SystemThreads threads;
  const native::NativeOptions options = Life::small();
  const native::NativeParts parts{disk, digests, clock, threads, logger, metrics};
  const native::Directory directory(options, parts);
  native::LogEncryption encryption(key_manager.get(), disk, directory);
  ASSERT_OK(encryption.start(false));
  std::unique_ptr<base::File> file =
      disk.open(directory.database(), base::OpenMode::kRead, 0).value();
  const auto checkpoint = native::CheckpointFile::open(std::move(file));
  ASSERT_OK(checkpoint);
  core::Message message;
  message.snapshot.emplace().index = (*checkpoint)->index();
  const native::ReceivingParts receiving{parts, directory, encryption, [] {}};
  const auto receive = [&](const auto& meanwhile) {
    native::ReceivedSnapshot snapshot(receiving, message, [](const core::Message&) {});
    EXPECT_TRUE(snapshot.write(disk.contents(directory.database())));
    meanwhile();
    absl::Status result;
    snapshot.finish([&](const absl::Status& status) { result = status; });
    EXPECT_EQ(disk.exists(directory.received((*checkpoint)->index())), result.ok());
    return result;
  };
  EXPECT_THAT(error_message(receive([&] { EXPECT_OK(key_manager->rotate()); })),
              HasSubstr("keys changed"));
  configure(key('a'));
  EXPECT_THAT(error_message(receive([&] { key_manager->poll(); })), HasSubstr("keys changed"));
  EXPECT_OK(receive([&] { key_manager->finish_reencryption(*key_manager->keys()); }));
}

}  // namespace
}  // namespace keelson::tests
