// One file, one server, whatever the file is called; and nobody else reads it.
#include "backends/sqlite/held_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "tests/support/machine.h"
#include "tests/support/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;

class HeldFiles : public testing::Test {
 protected:
  std::string path(const std::string& name) const { return folder_ + "/" + name; }
  // What a second server is told.
  std::string refused(const std::string& by) {
    return error_message(sqlite::SqliteDatabase::open({by}, *machine_.files, machine_.digests));
  }
  // With a table, and a connection that keeps SQLite's own files there.
  std::unique_ptr<sqlite::SqliteDatabase> open_filled(const std::string& name) {
    auto file = machine_.open(path(name));
    session_ = file->connect({}).value();
    EXPECT_TRUE(session_->execute("CREATE TABLE IF NOT EXISTS t (n INTEGER)").ok());
    return file;
  }
  uint32_t mode(const std::string& name) const {
    struct stat info {};
    EXPECT_EQ(::stat(path(name).c_str(), &info), 0) << name;
    return info.st_mode & 07777;
  }

  Machine machine_;
  const std::string folder_ = TempFolders::make("sqlite");
  std::unique_ptr<sql::Session> session_;
};

// A second server by a link found no lock beside that name, and wrote into the first one's log.
TEST_F(HeldFiles, ASecondServerIsRefusedByEveryName) {
  auto first = open_filled("k.sqlite");
  std::filesystem::create_directory(path("other"));
  std::filesystem::create_symlink("../k.sqlite", path("other/link"));
  std::filesystem::create_directory_symlink(folder_, path("other/folder"));
  const std::string relative = std::filesystem::relative(path("k.sqlite"));
  for (const std::string& name :
       {path("other/link"), path("other/folder/k.sqlite"), path("other/../k.sqlite"), relative}) {
    EXPECT_EQ(refused(name), "the database " + name + " is in use by another process");
  }
  ASSERT_TRUE(session_->execute("INSERT INTO t VALUES (1)").ok()) << "the first one goes on";
}

// SQLite keeps its log beside the file's name: by two names there are two, and the file is lost.
TEST_F(HeldFiles, AFileWithTwoNamesIsRefused) {
  open_filled("k.sqlite");
  session_.reset();
  ASSERT_EQ(::link(path("k.sqlite").c_str(), path("copy").c_str()), 0);
  for (const char* name : {"k.sqlite", "copy"}) {
    EXPECT_THAT(refused(path(name)), HasSubstr(path(name) + " has 2 hard links"));
  }
  // As the sentence says.
  std::filesystem::copy_file(path("copy"), path("copy.new"));
  std::filesystem::rename(path("copy.new"), path("copy"));
  EXPECT_EQ(refused(path("copy")), "");
  EXPECT_EQ(refused(path("k.sqlite")), "");
}

// What a mount of the file alone does: another folder, no lock beside it, the same file.
TEST_F(HeldFiles, TheFileItselfIsHeld) {
  auto first = open_filled("k.sqlite");
  std::filesystem::create_directory(path("mount"));
  std::filesystem::rename(path("k.sqlite"), path("mount/k.sqlite"));
  EXPECT_EQ(refused(path("mount/k.sqlite")),
            "the database " + path("mount/k.sqlite") + " is in use by another process");
}

// A server of an earlier version locks beside the name that it was given, be it a link.
TEST_F(HeldFiles, TheLockBesideALinkCountsToo) {
  open_filled("k.sqlite");
  session_.reset();
  std::filesystem::create_symlink(path("k.sqlite"), path("link"));
  std::unique_ptr<base::File> theirs =
      machine_.files->open(path("link.lock"), base::OpenMode::kCreate, 0600).value();
  ASSERT_TRUE(theirs->lock(base::LockKind::kFlock).ok());
  EXPECT_EQ(refused(path("link")),
            "the database " + path("link") + " is in use by another process");
  theirs.reset();
  auto ours = machine_.open(path("link"));
  theirs = machine_.files->open(path("link.lock"), base::OpenMode::kCreate, 0600).value();
  EXPECT_EQ(base::errno_of(theirs->lock(base::LockKind::kFlock)), EWOULDBLOCK);
  theirs = machine_.files->open(path("k.sqlite.lock"), base::OpenMode::kCreate, 0600).value();
  EXPECT_EQ(base::errno_of(theirs->lock(base::LockKind::kFlock)), EWOULDBLOCK);
}

TEST_F(HeldFiles, ALinkToNothingYetLeadsToTheNewFile) {
  std::filesystem::create_directory(path("disk"));
  std::filesystem::create_symlink("disk/k.sqlite", path("link"));
  auto file = open_filled("link");
  EXPECT_EQ(mode("disk/k.sqlite"), 0600u);
  EXPECT_TRUE(machine_.files->exists(path("disk/k.sqlite-wal")));
  EXPECT_TRUE(std::filesystem::is_symlink(path("link")));
}

// All Secrets of a cluster are in it, and every user of the machine could read them.
TEST_F(HeldFiles, OtherUsersCannotReadIt) {
  const mode_t before = ::umask(022);
  {
    auto file = open_filled("new");
    for (const char* name : {"new", "new-wal", "new-shm", "new.lock"}) {
      EXPECT_EQ(mode(name), 0600u) << name;
    }
    session_.reset();
  }
  for (const auto& [was, is] : {std::pair(0644u, 0600u), {0640u, 0640u}, {0666u, 0600u}}) {
    ASSERT_EQ(::chmod(path("new").c_str(), was), 0);
    ASSERT_TRUE(std::filesystem::copy_file(path("new"), path("new-journal")));
    ASSERT_EQ(::truncate(path("new-journal").c_str(), 0), 0);
    ASSERT_EQ(::chmod(path("new-journal").c_str(), was), 0);
    auto file = machine_.open(path("new"));
    EXPECT_EQ(mode("new"), is) << "what the operator gives to a group stays";
    EXPECT_EQ(mode("new-journal"), is);
    EXPECT_EQ(file->warning(), "");
    EXPECT_TRUE(machine_.files->remove(path("new-journal")).ok());
  }
  ::umask(before);
}

}  // namespace
}  // namespace keelson::tests
