// The directory store: the contract on real files, and power failures and a full disk on simulated
// ones.
#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "backends/transfer/objects/directory_store.h"
#include "tests/backends/transfer/objects/contract.h"
#include "tests/support/manual_clock.h"
#include "tests/support/sim_disk.h"
#include "tests/support/temp_folder.h"

namespace keelson::objects {
namespace {

namespace fs = std::filesystem;

std::unique_ptr<ObjectStore> open_directory_of_test() {
  static std::string folder;
  if (!fs::exists(folder)) folder = tests::temp_folder("objects");
  return open_real_store("file://" + folder + "/not/there%20yet", environment_of({}));
}

INSTANTIATE_TEST_SUITE_P(Directory, Contract, testing::Values(open_directory_of_test));

class RealDirectory : public testing::Test {
 protected:
  const std::string root_ = tests::temp_folder("objects") + "/root";
  const std::unique_ptr<ObjectStore> store_ = open_real_store(root_ + "/", environment_of({}));
};

TEST_F(RealDirectory, IsPrivateAndCreatedByTheFirstWrite) {
  ASSERT_OK(store_->list(""));
  EXPECT_FALSE(fs::exists(root_));
  ASSERT_OK(store_->put("a/b", "x"));
  EXPECT_EQ(fs::status(root_).permissions(), fs::perms(0700));
  EXPECT_EQ(fs::status(root_ + "/a").permissions(), fs::perms(0700));
  EXPECT_EQ(fs::status(root_ + "/a/b").permissions(), fs::perms(0600));
}

TEST_F(RealDirectory, RemovesEmptyFoldersButNeitherTheRootNorALink) {
  ASSERT_OK(store_->put("a/b/c", "x"));
  ASSERT_OK(store_->remove("a/b/c"));
  ASSERT_OK(store_->upload("d/e/f", 1));
  EXPECT_TRUE(fs::is_empty(root_));
  fs::create_directory_symlink(tests::temp_folder("elsewhere"), root_ + "/link");
  ASSERT_OK(store_->put("link/one", "x"));
  ASSERT_OK(store_->put("link/two", "x"));
  ASSERT_OK(store_->remove("link/one"));
  EXPECT_OK(read_all(*store_, "link/two"));
}

TEST_F(RealDirectory, HidesTheFilesOfTheFileSystem) {
  fs::create_directories(root_ + "/lost+found/1");
  std::ofstream(root_ + "/.nfs0000001") << "x";
  const Listing listing = store_->list("").value();
  EXPECT_TRUE(listing.objects.empty() && listing.folders.empty());
}

TEST_F(RealDirectory, AFileInPlaceOfTheRootIsAnErrorButNotAMissingObject) {
  std::ofstream(root_) << "x";
  const auto error = Fails(absl::StatusCode::kFailedPrecondition, "Not a directory");
  EXPECT_THAT(store_->put("a", "x"), error);
  EXPECT_THAT(store_->list("").status(), error);
  EXPECT_THAT(read_all(*store_, "a"), error);
}

// list() failed at a link to itself or an odd name, and hung at a FIFO. abort_stale_uploads() did
// not end at two links to their own folder.
TEST_F(RealDirectory, IgnoresWhatCannotBeAnObject) {
  ASSERT_OK(store_->put("a/b", "x"));
  ASSERT_EQ(mkfifo((root_ + "/fifo").c_str(), 0600), 0);
  ASSERT_EQ(mknod((root_ + "/socket").c_str(), S_IFSOCK | 0600, 0), 0);
  fs::create_symlink("/dev/null", root_ + "/device");
  fs::create_symlink("nowhere", root_ + "/dangling");
  fs::create_symlink("loop", root_ + "/loop");
  fs::create_symlink("a/b/c", root_ + "/below-a-file");
  fs::create_symlink(".", root_ + "/here");
  fs::create_symlink(".", root_ + "/there");
  fs::create_directories(root_ + "/two\nlines/x");
  fs::create_directories(root_ + "/.keelson-upload-1-folder/x");
  std::ofstream(root_ + "/tab\t") << "x";
  std::ofstream(root_ + "/\xff") << "x";
  std::ofstream(root_ + "/a/.keelson-upload-1-0") << "x";

  const Listing listing = store_->list("").value();
  EXPECT_THAT(listing.objects, testing::ElementsAre(ObjectInfo{"\xff", 1}));
  EXPECT_THAT(listing.folders, testing::ElementsAre("a", "here", "there"));
  EXPECT_OK(store_->abort_stale_uploads("", std::chrono::hours(1)));
  EXPECT_FALSE(fs::exists(root_ + "/a/.keelson-upload-1-0"));
  for (const char* name : {"fifo", "socket", "device"}) {
    EXPECT_THAT(read_all(*store_, name), Fails(absl::StatusCode::kFailedPrecondition, "regular"));
  }
}

// Runs `body` on a thread to which permissions apply, even under root.
void without_capabilities(const std::function<void()>& body) {
  std::thread([&] {
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};
    ASSERT_EQ(syscall(SYS_capset, &header, none), 0);
    body();
  }).join();
}

// One file that the server could not open made every listing fail.
TEST_F(RealDirectory, ListsWhatItMayNotRead) {
  for (const char* path : {"file", "closed/x", "read-only/x"}) ASSERT_OK(store_->put(path, "abc"));
  std::ofstream(root_ + "/read-only/.keelson-upload-1-0") << "x";
  fs::create_symlink("closed/x", root_ + "/link");
  fs::permissions(root_ + "/file", fs::perms::none);
  fs::permissions(root_ + "/closed", fs::perms::none);
  fs::permissions(root_ + "/read-only", fs::perms(0500));
  without_capabilities([&] {
    constexpr auto kDenied = absl::StatusCode::kPermissionDenied;
    const absl::StatusOr<Listing> listing = store_->list("");
    ASSERT_OK(listing);
    EXPECT_THAT(listing->objects,
                testing::ElementsAre(ObjectInfo{"file", 3}, ObjectInfo{"link", 0}));
    EXPECT_THAT(listing->folders, testing::ElementsAre("closed", "link", "read-only"));
    EXPECT_THAT(read_all(*store_, "file"), Fails(kDenied, root_ + "/file"));
    EXPECT_THAT(read_all(*store_, "link"), Fails(kDenied, root_ + "/link"));
    EXPECT_THAT(store_->list("closed").status(), Fails(kDenied, root_ + "/closed"));
    EXPECT_OK(store_->abort_stale_uploads("", std::chrono::hours(1)));
  });
  for (const char* name : {"/closed", "/read-only"}) fs::permissions(root_ + name, fs::perms(0700));
}

TEST_F(RealDirectory, TwoWritersNeverMixTheirBytes) {
  const auto write = [this](char letter) {
    const auto store = open_real_store(root_, environment_of({}));
    for (int i = 0; i < 30; ++i) {
      ASSERT_OK(store->put("a/shared", std::string(300'000, letter)));
      ASSERT_OK(store->list("a"));
      const std::string seen = read_all(*store, "a/shared").value();
      EXPECT_TRUE(seen == std::string(300'000, seen.at(0)));
    }
  };
  std::thread other(write, 'a');
  write('b');
  other.join();
}

TEST(SimulatedDirectory, APutIsAtomicAndDurableAtEveryPowerFailure) {
  const tests::ManualClock clock;
  const std::string content = patterned_bytes(5000);
  for (uint64_t seed = 0; seed < 200; ++seed) {
    tests::SimDisk disk(seed);
    const auto store = make_directory_store("/backups", disk, clock, seed);
    ASSERT_OK(store->put("a/b/c", "old"));
    disk.die_after(1 + seed % 8);
    const bool acknowledged = store->put("a/b/c", content).ok();
    disk.crash();
    const std::string found = read_all(*store, "a/b/c").value();
    EXPECT_TRUE(found == content || (found == "old" && !acknowledged)) << seed;
    EXPECT_EQ(store->list("a/b").value().objects.size(), 1u);
  }
}

TEST(SimulatedDirectory, AFullDiskOrAFailedSyncLeavesNoTemporaryFile) {
  const tests::ManualClock clock;
  tests::SimDisk disk(1);
  const auto store = make_directory_store("/backups", disk, clock, 1);
  ASSERT_OK(store->put("kept", "old"));
  disk.set_capacity(10'000);
  EXPECT_THAT(store->put("kept", std::string(20'000, 'x')),
              Fails(absl::StatusCode::kResourceExhausted, "No space left"));
  disk.fail_sync_after(1);
  EXPECT_FALSE(store->put("kept", "new").ok());
  const std::vector<std::string> names = disk.list("/backups").value();
  EXPECT_THAT(names, testing::ElementsAre("kept"));
  EXPECT_EQ(read_all(*store, "kept").value(), "old");
}

// Backups are deleted to make room after ResourceExhausted.
TEST(SimulatedDirectory, OnlyALackOfSpaceIsResourceExhausted) {
  struct FailingDisk : tests::SimDisk {
    using SimDisk::SimDisk;
    absl::StatusOr<std::unique_ptr<base::File>> open(const std::string&, base::OpenMode,
                                                     uint32_t) override {
      return base::io_error(error, "open");
    }
    int error = 0;
  } disk(1);
  const tests::ManualClock clock;
  for (const int error : {ENOSPC, EDQUOT, EMFILE, ENFILE, ENOMEM}) {
    disk.error = error;
    const absl::Status status = make_directory_store("/backups", disk, clock, 1)->put("a", "x");
    EXPECT_EQ(status.code(), error == ENOSPC || error == EDQUOT
                                 ? absl::StatusCode::kResourceExhausted
                                 : absl::StatusCode::kUnavailable)
        << status;
  }
}

TEST(SimulatedDirectory, AnUploadIsStaleOnlyAfterItsAge) {
  tests::ManualClock clock;
  tests::SimDisk disk(1);
  const auto store = make_directory_store("/backups", disk, clock, 1);
  const auto old_upload = store->upload("a/old", 0).value();
  clock.advance(std::chrono::minutes(2));
  const auto new_upload = store->upload("a/new", 0).value();
  clock.advance(std::chrono::minutes(59));
  ASSERT_OK(store->abort_stale_uploads("", std::chrono::hours(1)));
  EXPECT_FALSE(old_upload->commit().ok());
  EXPECT_OK(new_upload->commit());
}

}  // namespace
}  // namespace keelson::objects
