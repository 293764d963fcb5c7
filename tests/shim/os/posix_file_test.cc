// The real files keep the contract of api/base/file.h.
#include "shim/os/posix_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "api/base/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::os {
namespace {

using base::OpenMode;

class PosixFileTest : public testing::Test {
 protected:
  std::string path(const std::string& name) const { return dir_ + "/" + name; }

  const std::string dir_ = tests::temp_folder("file");
  std::unique_ptr<base::FileSystem> files_ = make_posix_file_system();
};

TEST_F(PosixFileTest, WritesReadsTruncatesAllocates) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  ASSERT_TRUE(file->allocate(8192).ok());
  ASSERT_TRUE(file->write_at(4096, "hello").ok());
  ASSERT_TRUE(file->sync_data().ok());
  const uint64_t size = file->size().value();
  EXPECT_EQ(size, 8192u);
  std::string out;
  ASSERT_TRUE(file->read_at(4094, 9, out).ok());
  EXPECT_EQ(out, std::string("\0\0hello\0\0", 9));
  ASSERT_TRUE(file->truncate(4098).ok());
  ASSERT_TRUE(file->read_at(4096, 100, out).ok());
  EXPECT_EQ(out, "he");
  ASSERT_TRUE(file->sync_all().ok());
  ASSERT_TRUE(files_->sync_dir(dir_).ok());
}

TEST_F(PosixFileTest, TheDataEndAfterTheLastWriteEvenBehindAHole) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  ASSERT_TRUE(file->allocate(64 << 20).ok());
  ASSERT_TRUE(file->write_at(0, "first").ok());
  ASSERT_TRUE(file->sync_data().ok());
  ASSERT_TRUE(file->write_at(8 << 20, "unsynced").ok());
  EXPECT_GE(file->data_end(), (8u << 20) + 8);
  EXPECT_LT(file->data_end(), 16u << 20);
}

TEST_F(PosixFileTest, AHoleLacksSpace) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  ASSERT_TRUE(file->write_at(0, "first").ok());
  EXPECT_FALSE(file->lacks_space());
  ASSERT_TRUE(file->truncate(8 << 20).ok());
  EXPECT_TRUE(file->lacks_space());
}

TEST_F(PosixFileTest, NoticesOtherHandlesAndMappings) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  ASSERT_TRUE(file->write_at(0, "hello").ok());
  const int reader = ::open(path("a").c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_TRUE(files_->remove(path("a")).ok());
  EXPECT_FALSE(file->is_only_handle());
  void* mapping = ::mmap(nullptr, 5, PROT_READ, MAP_SHARED, reader, 0);
  ASSERT_NE(mapping, MAP_FAILED);
  ::close(reader);
  EXPECT_FALSE(file->is_only_handle());
  ::munmap(mapping, 5);
  struct statfs info {};
  ASSERT_EQ(::statfs(dir_.c_str(), &info), 0);
  EXPECT_EQ(file->is_only_handle(), info.f_type == EXT4_SUPER_MAGIC ||
                                        info.f_type == XFS_SUPER_MAGIC ||
                                        info.f_type == BTRFS_SUPER_MAGIC);
}

TEST_F(PosixFileTest, ReadsPastTheCacheAndKeepsNoHandle) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  const std::string last(4096, 'b');
  ASSERT_TRUE(file->write_at(0, std::string(4096, 'a') + last).ok());
  const base::File::OtherHandles before = file->other_handles();
  std::string read;
  ASSERT_TRUE(file->read_uncached(4096, 8192, read).ok());
  EXPECT_EQ(read, last);
  EXPECT_EQ(file->other_handles(), before);
}

TEST_F(PosixFileTest, AFileSystemWithoutASizeIsNotFull) {
  const uint64_t free = files_->free_bytes("/proc").value();
  EXPECT_EQ(free, base::FileSystem::kUnlimitedBytes);
}

TEST_F(PosixFileTest, CountsNames) {
  const std::unique_ptr<base::File> file =
      files_->open(path("a"), OpenMode::kCreateNew, 0600).value();
  EXPECT_EQ(file->names().value(), 1u);
  ASSERT_EQ(::link(path("a").c_str(), path("b").c_str()), 0);
  ASSERT_TRUE(files_->remove(path("a")).ok());
  EXPECT_EQ(file->names().value(), 1u);
  ASSERT_TRUE(files_->remove(path("b")).ok());
  EXPECT_EQ(file->names().value(), 0u);
}

TEST_F(PosixFileTest, CreateNewRefusesWhatIsThere) {
  ASSERT_TRUE(files_->open(path("a"), OpenMode::kCreate, 0600).ok());
  const absl::Status error = files_->open(path("a"), OpenMode::kCreateNew, 0600).status();
  EXPECT_EQ(base::errno_of(error), EEXIST);
  EXPECT_EQ(base::error_text(error), "open " + path("a") + ": File exists");
  EXPECT_EQ(base::errno_of(files_->open(path("b"), OpenMode::kRead, 0).status()), ENOENT);
}

TEST_F(PosixFileTest, LocksKeepASecondOpenerOut) {
  std::unique_ptr<base::File> first, second;
  first = files_->open(path("a"), OpenMode::kCreate, 0600).value();
  second = files_->open(path("a"), OpenMode::kReadWrite, 0).value();
  ASSERT_TRUE(first->lock(base::LockKind::kOfd).ok());
  EXPECT_EQ(base::errno_of(second->lock(base::LockKind::kOfd)), EWOULDBLOCK);
  ASSERT_TRUE(first->lock(base::LockKind::kFlock).ok());
  EXPECT_EQ(base::errno_of(second->lock(base::LockKind::kFlock)), EWOULDBLOCK);
  first.reset();
  EXPECT_TRUE(second->lock(base::LockKind::kOfd).ok());
  EXPECT_TRUE(second->lock(base::LockKind::kFlock).ok());
}

TEST_F(PosixFileTest, ReadersShareALockAndABytesLockIsItsOwn) {
  std::unique_ptr<base::File> first, second;
  first = files_->open(path("a"), OpenMode::kCreate, 0600).value();
  second = files_->open(path("a"), OpenMode::kRead, 0).value();
  EXPECT_TRUE(first->lock(base::LockKind::kSharedFlock).ok() &&
              second->lock(base::LockKind::kSharedFlock).ok());
  EXPECT_EQ(base::errno_of(first->lock(base::LockKind::kFlock)), EWOULDBLOCK);
  second = files_->open(path("a"), OpenMode::kReadWrite, 0).value();
  ASSERT_TRUE(first->lock(base::LockKind::kFlock).ok());
  EXPECT_EQ(base::errno_of(second->lock(base::LockKind::kSharedFlock)), EWOULDBLOCK);
  ASSERT_TRUE(first->lock(base::LockKind::kFarByte).ok());
  EXPECT_EQ(base::errno_of(second->lock(base::LockKind::kFarByte)), EWOULDBLOCK);
  // Every byte that a file can really have stays free.
  const int other = ::open(path("a").c_str(), O_RDWR | O_CLOEXEC);
  EXPECT_EQ(::lockf(other, F_TLOCK, off_t{1} << 62), 0);
  ::close(other);
}

TEST_F(PosixFileTest, ResolvesWhatIsThereAndWhatIsNot) {
  const std::string real = std::filesystem::canonical(dir_);
  auto resolved = [&](const std::string& name) {
    const absl::StatusOr<std::string> out = files_->resolve(name);
    return out.ok() ? *out : base::error_text(out.status());
  };
  ASSERT_TRUE(files_->make_dir(path("d"), 0700).ok());
  std::filesystem::create_symlink("d/new", path("link"));
  std::filesystem::create_symlink("link", path("further"));
  std::filesystem::create_symlink("loop", path("loop"));
  EXPECT_EQ(resolved(path("d/../a")), real + "/a");
  EXPECT_EQ(resolved(path("no/such/a")), real + "/no/such/a");
  EXPECT_EQ(resolved(path("further")), real + "/d/new");
  EXPECT_EQ(resolved("/nothing-here"), "/nothing-here");
  EXPECT_EQ(resolved("nothing-here"), std::filesystem::current_path().string() + "/nothing-here");
  EXPECT_EQ(resolved(path("loop")),
            "realpath " + path("loop") + ": Too many levels of symbolic links");
  const std::unique_ptr<base::File> file =
      files_->open(path("d/new"), OpenMode::kCreate, 0640).value();
  EXPECT_EQ(resolved(path("further")), real + "/d/new");
  ASSERT_TRUE(files_->set_permissions(path("d/new"), 0604).ok());
  uint32_t bits = files_->permissions(path("link")).value();
  EXPECT_EQ(bits, 0604u);
  EXPECT_EQ(base::errno_of(files_->permissions(path("none")).status()), ENOENT);
}

// A file that may only be read could not be locked where exclusive locks are for writers: OFD locks
// everywhere, flock on NFS.
TEST_F(PosixFileTest, AReaderIsKeptOutByAWriterAndKeepsItOut) {
  std::unique_ptr<base::File> reader, writer, other;
  writer = files_->open(path("a"), OpenMode::kCreate, 0600).value();
  reader = files_->open(path("a"), OpenMode::kRead, 0).value();
  other = files_->open(path("a"), OpenMode::kRead, 0).value();
  EXPECT_TRUE(reader->lock(base::LockKind::kOfd).ok());
  EXPECT_TRUE(other->lock(base::LockKind::kOfd).ok());
  EXPECT_EQ(base::errno_of(writer->lock(base::LockKind::kOfd)), EWOULDBLOCK);
  reader.reset();
  other.reset();
  ASSERT_TRUE(writer->lock(base::LockKind::kOfd).ok());
  reader = files_->open(path("a"), OpenMode::kRead, 0).value();
  EXPECT_EQ(base::errno_of(reader->lock(base::LockKind::kOfd)), EWOULDBLOCK);
}

TEST_F(PosixFileTest, WhatIsToBeLockedIsOpenedToBeWrittenIfItMayBe) {
  std::unique_ptr<base::File> file = files_->open(path("a"), OpenMode::kCreate, 0600).value();
  file = base::open_to_lock(*files_, path("a")).value();
  EXPECT_TRUE(file->write_at(0, "w").ok());
  EXPECT_EQ(base::errno_of(base::open_to_lock(*files_, path("b")).status()), ENOENT);
  // A file that nobody may write, whoever runs this test.
  file = base::open_to_lock(*files_, "/proc/version").value();
  EXPECT_FALSE(file->write_at(0, "w").ok());
}

TEST_F(PosixFileTest, MakesFoldersWithAllAboveThem) {
  EXPECT_TRUE(base::make_folders(*files_, path("a//b/c/")).ok());
  EXPECT_TRUE(base::make_folders(*files_, path("a/b/c")).ok());
  EXPECT_TRUE(std::filesystem::is_directory(path("a/b/c")));
  const std::unique_ptr<base::File> file = files_->open(path("f"), OpenMode::kCreate, 0600).value();
  EXPECT_EQ(base::errno_of(base::make_folders(*files_, path("f/g"))), ENOTDIR);
  for (const auto& [whole, above] :
       {std::pair("/a/b", "/a"), std::pair("/a//b//", "/a"), std::pair("a", "."),
        std::pair("a/b", "a"), std::pair("/a", "/"), std::pair("/", "/")}) {
    EXPECT_EQ(base::folder_of(whole), above) << whole;
  }
}

TEST_F(PosixFileTest, Folders) {
  ASSERT_TRUE(files_->make_dir(path("d"), 0700).ok());
  EXPECT_TRUE(files_->make_dir(path("d"), 0700).ok());
  std::unique_ptr<base::File> file = files_->open(path("d/z"), OpenMode::kCreate, 0600).value();
  file = files_->open(path("d/a"), OpenMode::kCreate, 0600).value();
  ASSERT_TRUE(files_->rename(path("d/a"), path("d/b")).ok());
  const std::vector<std::string> names = files_->list(path("d")).value();
  EXPECT_EQ(names, (std::vector<std::string>{"b", "z"}));
  EXPECT_FALSE(files_->remove(path("d")).ok());
  ASSERT_TRUE(files_->remove(path("d/b")).ok());
  ASSERT_TRUE(files_->remove(path("d/z")).ok());
  ASSERT_TRUE(files_->remove(path("d")).ok());
  EXPECT_FALSE(files_->exists(path("d")));
  EXPECT_EQ(base::errno_of(files_->make_dir(path("no/such"), 0700)), ENOENT);
  const uint64_t free_bytes = files_->free_bytes(dir_).value();
  EXPECT_GT(free_bytes, 0u);
}

}  // namespace
}  // namespace keelson::os
