// A bug's story: the end of a checkpoint closed the old database file and sixteen segments, a
// gigabyte freed at once, and writes waited up to 195 ms behind it. The space goes in steps.

#include "api/base/file.h"

#include <gtest/gtest.h>

#include "api/base/status.h"
#include "tests/support/memory_file.h"

namespace keelson::base {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;

class WatchedFile : public tests::MemoryFile {
 public:
  explicit WatchedFile(std::vector<uint64_t>& sizes) : sizes_(sizes) {}
  absl::Status truncate(uint64_t size) override {
    sizes_.push_back(size);
    return MemoryFile::truncate(size);
  }

 private:
  std::vector<uint64_t>& sizes_;
};

TEST(CloseInSteps, FreesNoMoreThanFourMebibytesAtOnce) {
  std::vector<uint64_t> sizes;
  auto file = std::make_unique<WatchedFile>(sizes);
  ASSERT_TRUE(file->allocate(10 * kMiB).ok());
  close_in_steps(std::move(file));
  EXPECT_EQ(sizes, (std::vector<uint64_t>{6 * kMiB, 2 * kMiB}));
}

// A backup that had linked the database file found it cut to three megabytes after the next
// checkpoint.
TEST(CloseInSteps, LeavesAFileThatHasAnotherName) {
  class Linked : public WatchedFile {
   public:
    using WatchedFile::WatchedFile;
    absl::StatusOr<uint64_t> names() override { return 1; }
  };
  std::vector<uint64_t> sizes;
  auto file = std::make_unique<Linked>(sizes);
  ASSERT_TRUE(file->allocate(10 * kMiB).ok());
  close_in_steps(std::move(file));
  EXPECT_TRUE(sizes.empty());
}

TEST(FileError, KeepsAnErrnoThatItsCodeCannotTell) {
  const absl::Status full = io_error(ENOSPC, "pwrite /a");
  const absl::Status no_descriptors = io_error(EMFILE, "open /a");
  EXPECT_EQ(full.message(), "pwrite /a: No space left on device");
  EXPECT_EQ(full.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(no_descriptors.code(), full.code());
  EXPECT_EQ(errno_of(full), ENOSPC);
  EXPECT_EQ(errno_of(no_descriptors), EMFILE);
  EXPECT_EQ(errno_of(absl::StatusOr<int>(full).status()), ENOSPC);
}

TEST(FileError, NoOtherStatusHasAnErrno) {
  EXPECT_EQ(errno_of(absl::OkStatus()), 0);
  EXPECT_EQ(errno_of(absl::ResourceExhaustedError("the quota is used up")), 0);
  EXPECT_EQ(errno_of(with_context("checkpoint", io_error(ENOSPC, "pwrite /a"))), 0);
}

}  // namespace
}  // namespace keelson::base
