// A write-ahead log that lies elsewhere than in the data directory (--wal-dir), on real files: it
// is found again, may be moved, and is never begun anew beside data that belongs to another.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "api/base/status.h"
#include "shim/os/posix_file.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class WalDir : public testing::Test {
 protected:
  std::string at(const std::string& name) const { return dir_ + "/" + name; }
  native::NativeOptions options(const std::string& wal_dir) const {
    native::NativeOptions out = Life::small();
    out.data_dir = at("data");
    out.wal_dir = wal_dir;
    return out;
  }
  // Starts and writes `data`, after which the log holds `entries`.
  absl::Status live(const std::string& wal_dir, const std::string& data = "x") {
    Life life(*files_, options(wal_dir));
    KEELSON_RETURN_IF_ERROR(life.start());
    life.propose({{1, data}});
    life.listener.settle();
    EXPECT_FALSE(life.listener.gap());
    history_ = life.listener.history();
    return absl::OkStatus();
  }
  bool has(const std::string& data) const {
    for (const auto& [index, kept] : history_) {
      if (kept.data == data) return true;
    }
    return false;
  }

  const std::string dir_ = temp_folder("wal-dir");
  std::unique_ptr<base::FileSystem> files_ = os::make_posix_file_system();
  History history_;
};

TEST_F(WalDir, IsMadeWithAllAboveItAndFoundAgain) {
  for (const char* spelt : {"/fast/a/wal", "/fast/a/wal/", "//fast//a/wal//"}) {
    ASSERT_OK(live(dir_ + spelt, spelt));
  }
  EXPECT_TRUE(has("/fast/a/wal") && has("/fast/a/wal/"));
  EXPECT_TRUE(fs::exists(at("fast/a/wal/0000000000000000-0000000000000000.wal")));
  EXPECT_FALSE(fs::exists(at("fast/a/wal.tmp")));
  EXPECT_FALSE(fs::exists(at("data/member/wal")));
}

// As the mount of a disk, or a folder that was made with other rights.
TEST_F(WalDir, MayBeAFolderThatIsThere) {
  fs::create_directories(at("fast/lost+found"));
  fs::create_directory(at("fast/others.tmp"));
  fs::create_directory_symlink(at("fast"), at("link"));
  ASSERT_OK(live(at("link"), "one"));
  ASSERT_OK(live(at("fast")));
  EXPECT_TRUE(has("one"));
  EXPECT_TRUE(fs::is_symlink(at("link")));
  EXPECT_TRUE(fs::exists(at("fast/others.tmp")));
}

TEST_F(WalDir, MayBeRelative) {
  const fs::path before = fs::current_path();
  fs::create_directory(at("here"));
  fs::current_path(at("here"));
  EXPECT_OK(live("wal", "one"));
  EXPECT_OK(live("./wal"));
  EXPECT_TRUE(has("one"));
  fs::current_path(before);
  EXPECT_OK(live(at("here/wal")));
  EXPECT_TRUE(has("one"));
}

TEST_F(WalDir, MayNameTheUsualPlace) {
  ASSERT_OK(live("", "one"));
  ASSERT_OK(live(at("data/member/wal"), "two"));
  ASSERT_OK(live(at("data/../data/member/wal/")));
  EXPECT_TRUE(has("one") && has("two"));
}

TEST_F(WalDir, MayBeMovedBetweenTwoStarts) {
  ASSERT_OK(live("", "one"));
  fs::rename(at("data/member/wal"), at("wal"));
  ASSERT_OK(live(at("wal"), "two"));
  fs::rename(at("wal"), at("data/member/wal"));
  ASSERT_OK(live("", "three"));
  fs::rename(at("data/member/wal"), at("wal"));
  fs::create_directory_symlink(at("wal"), at("data/member/wal"));
  ASSERT_OK(live(""));
  ASSERT_OK(live(at("wal")));
  EXPECT_TRUE(has("one") && has("two") && has("three"));
}

// The disk of the log was not mounted, or the flag forgotten: what was acknowledged was there, but
// an empty store would be served.
TEST_F(WalDir, IsNotBegunAnewBesideData) {
  ASSERT_OK(live(at("fast"), "one"));
  fs::rename(at("fast"), at("away"));
  fs::create_directory(at("fast"));
  const std::string missing = " has a database file, but there is no write-ahead log in ";
  EXPECT_THAT(error_message(live(at("fast"))), HasSubstr(at("data") + missing + at("fast")));
  EXPECT_THAT(error_message(live("")), HasSubstr(at("data") + missing + at("data/member/wal")));
  EXPECT_TRUE(fs::is_empty(at("fast")));
  EXPECT_FALSE(fs::exists(at("data/member/wal")));
  fs::rename(at("away"), at("fast"));
  ASSERT_OK(live(at("fast")));
  EXPECT_TRUE(has("one"));
}

TEST_F(WalDir, TwoLogsAreOneTooMany) {
  ASSERT_OK(live("", "one"));
  EXPECT_THAT(error_message(live(at("fast"))),
              HasSubstr("move the log to that directory, or start without --wal-dir"));
  EXPECT_FALSE(fs::exists(at("fast")));
  fs::copy(at("data/member/wal"), at("fast"));
  EXPECT_THAT(error_message(live(at("fast"))), HasSubstr("remove the older of the two"));
  ASSERT_OK(live(""));
  EXPECT_TRUE(has("one"));
}

TEST_F(WalDir, ASecondServerIsRefusedWhereverItsLogIs) {
  Life first(*files_, options(at("fast")));
  ASSERT_OK(first.start());
  EXPECT_THAT(error_message(live(at("fast"))), HasSubstr("is in use by another process"));
  fs::copy(at("fast"), at("copy"));
  EXPECT_THAT(error_message(live(at("copy"))), HasSubstr("is in use by another process"));
}

TEST_F(WalDir, IsReadWhereItIs) {
  ASSERT_OK(live(at("fast"), "one"));
  {
    Life life(*files_, options(""));
    EXPECT_THAT(error_message(life.log().read(life.listener)),
                HasSubstr("there is no write-ahead log in"));
  }
  Life life(*files_, options(at("fast")));
  ASSERT_OK(life.log().read(life.listener));
  history_ = life.listener.history();
  EXPECT_TRUE(has("one"));
}

}  // namespace
}  // namespace keelson::tests
