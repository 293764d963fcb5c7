// What the native log writes of protected keys, and how stored data come to conform to new keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "absl/strings/escaping.h"
#include "api/base/wire.h"
#include "backends/native/received_snapshot.h"
#include "tests/backends/native/native_harness.h"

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

class SealingTest : public testing::Test {
 protected:
  SealingTest() { EXPECT_TRUE(disk.make_dir("/etc", 0700).ok()); }

  void configure(const std::string& providers) {
    const std::string text =
        "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
        "- resources: [secrets]\n  providers:\n" +
        providers;
    std::unique_ptr<base::File> file;
    ASSERT_TRUE(disk.open("/etc/enc.yaml", base::OpenMode::kCreate, 0600, file).ok());
    ASSERT_TRUE(file->write_at(0, text).ok());
  }
  static std::string key(char name) {
    return std::string("  - aesgcm: {keys: [{name: ") + name +
           ", secret: " + absl::Base64Escape(std::string(32, name)) + "}]}\n";
  }
  std::unique_ptr<crypt::Keeper> keeper(const std::string& file = "/etc/enc.yaml") {
    return std::make_unique<crypt::Keeper>(
        crypt::KeeperOptions{.file = file},
        crypt::KeeperParts{disk, digests, clock, logger, metrics});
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
    std::vector<std::string> names;
    EXPECT_TRUE(disk.list("/data/member/wal", names).ok());
    std::string out;
    for (const std::string& name : names) out += disk.contents("/data/member/wal/" + name);
    return out;
  }
  // Until the stored data conform to the keys; applies what comes, as the store does.
  static bool conforms(Life& life, crypt::Keeper& keeper) {
    for (int i = 0; i < 500 && keeper.due(); ++i) {
      life.log().on_applied(life.log().status().last);
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    return !keeper.due();
  }

  SimDisk disk{1};
  os::OpenSslDigests digests;
  ManualClock clock;
  QuietLogger logger;
  base::Registry metrics;
};

TEST_F(SealingTest, EntriesOfProtectedKeysLieSealed) {
  configure(key('a'));
  History written;
  {
    const auto keeper = this->keeper();
    Life life(disk, Life::small(), keeper.get());
    ASSERT_EQ(life.start(), "");
    write(life, 1, "/registry/secrets/a");
    EXPECT_THAT(log_files(), Not(HasSubstr(kCanary)));
    write(life, 100, "/registry/pods/a");
    EXPECT_THAT(log_files(), HasSubstr(kCanary)) << "what is not protected is there to be found";
    written = life.listener.history();
  }
  {
    const auto keeper = this->keeper();
    Life life(disk, Life::small(), keeper.get());
    ASSERT_EQ(life.start(), "");
    const History now = life.listener.history();
    for (const auto& [index, kept] : written) EXPECT_EQ(now.at(index), kept);
  }
  const auto none = keeper("");
  EXPECT_THAT(Life(disk, Life::small(), none.get()).start(), HasSubstr("--encryption-config"));
  EXPECT_THAT(Life(disk).start(), HasSubstr("sealed"));
}

TEST_F(SealingTest, WhatIsOlderThanTheKeysIsSealedToo) {
  {
    Life life(disk);
    ASSERT_EQ(life.start(), "");
    write(life, 1, "/registry/secrets/a");
  }
  ASSERT_THAT(log_files(), HasSubstr(kCanary));
  configure(key('a'));
  const auto keeper = this->keeper();
  Life life(disk, Life::small(), keeper.get());
  ASSERT_EQ(life.start(), "");
  ASSERT_TRUE(conforms(life, *keeper));
  EXPECT_THAT(log_files(), Not(HasSubstr(kCanary)));
  EXPECT_FALSE(life.fatal());
}

TEST_F(SealingTest, AfterIdentityAndASettlingNoKeyIsNeeded) {
  configure(key('a'));
  {
    const auto keeper = this->keeper();
    Life life(disk, Life::small(), keeper.get());
    ASSERT_EQ(life.start(), "");
    write(life, 1, "/registry/secrets/a");
    ASSERT_TRUE(conforms(life, *keeper));
    configure("  - identity: {}\n" + key('a'));
    keeper->look();
    ASSERT_TRUE(keeper->due());
    ASSERT_TRUE(conforms(life, *keeper));
  }
  EXPECT_EQ(Life(disk).start(), "");
}

TEST_F(SealingTest, AFileEditedOnAFullDiskIsAppliedOnceThereIsSpace) {
  configure(key('a'));
  const auto keeper = this->keeper();
  Life life(disk, Life::small(), keeper.get());
  ASSERT_EQ(life.start(), "");
  life.log().stop();
  configure(key('b') + key('a'));
  uint64_t room = 0;
  ASSERT_TRUE(disk.free_bytes("/", room).ok());
  disk.set_capacity(UINT64_MAX - room);
  keeper->look();
  ASSERT_THAT(keeper->complaint(), HasSubstr("seeds.json"));
  disk.set_capacity(UINT64_MAX);
  keeper->look();
  EXPECT_EQ(keeper->complaint(), "");
  EXPECT_THAT(keeper->keys()->keyring().seeds.at(0).key(), HasSubstr("aesgcm/b/"));
}

TEST_F(SealingTest, ASnapshotIsRefusedIfTheKeysChangeDuringItsTransfer) {
  {
    std::promise<model::Error> saved;
    Life life(disk);
    ASSERT_EQ(life.start(), "");
    write(life, 1, "/registry/secrets/a");
    life.log().reclaim([&](model::Error error) { saved.set_value(error); });
    ASSERT_EQ(saved.get_future().get(), model::Error::kNone);
  }
  configure(key('a') + key('b'));
  const auto keeper = this->keeper();
  os::SystemThreads threads;
  const native::NativeOptions options = Life::small();
  const native::NativeParts parts{disk, digests, clock, threads, logger, metrics};
  const native::Directory directory(options, parts);
  native::Sealing sealing(keeper.get(), disk, directory);
  ASSERT_EQ(sealing.start(false), "");
  std::unique_ptr<base::File> file;
  std::unique_ptr<native::CheckpointFile> checkpoint;
  ASSERT_TRUE(disk.open(directory.database(), base::OpenMode::kRead, 0, file).ok());
  ASSERT_EQ(native::CheckpointFile::open(std::move(file), checkpoint), "");
  core::Message message;
  message.snapshot.emplace().index = checkpoint->index();
  const native::ReceivingParts receiving{parts, directory, sealing, [] {}};
  const auto receive = [&](const auto& meanwhile) {
    native::ReceivedSnapshot snapshot(receiving, message, [](const core::Message&) {});
    EXPECT_TRUE(snapshot.write(disk.contents(directory.database())));
    meanwhile();
    std::string result;
    snapshot.finish([&](const std::string& error) { result = error; });
    EXPECT_EQ(disk.exists(directory.received(checkpoint->index())), result.empty());
    return result;
  };
  EXPECT_THAT(receive([&] { (void)keeper->rotate(); }), HasSubstr("keys changed"));
  configure(key('a'));
  EXPECT_THAT(receive([&] { keeper->look(); }), HasSubstr("keys changed"));
  EXPECT_EQ(receive([&] { keeper->settle(*keeper->keys()); }), "");
}

}  // namespace
}  // namespace keelson::tests
