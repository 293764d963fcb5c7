// The start's check of memory: a server whose saved data would not fit refuses to start, with both
// sizes, instead of being killed by the kernel while it loads. Driven by the limit's flag; the
// limit's default is a share of what the machine or the control group has.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <string>

#include "backends/native/native_log.h"
#include "shim/os/posix_file.h"
#include "tests/backends/state/store/harness.h"
#include "tests/shim/main/child.h"

namespace keelson::main {
namespace {

using testing::HasSubstr;

constexpr size_t kValueBytes = 100'000, kKeys = 160;  // 16 MB

// A member's directory with the data, all in the database file or all in the WAL.
void fill(const std::string& directory, bool checkpoint, bool in_keys = false) {
  auto files = os::make_posix_file_system();
  os::OpenSslDigests digests;
  os::SystemClock clock;
  os::SystemThreads threads;
  tests::QuietLogger logger;
  base::Registry metrics;
  native::NativeOptions options;
  options.data_dir = directory;
  options.name = "default";
  options.peer_urls = {"http://localhost:2380"};
  options.keep_database_current = checkpoint;
  native::NativeLog log(options, {*files, digests, clock, threads, logger, metrics});
  store::Harness harness(log);
  ASSERT_EQ(harness.running->start(), absl::OkStatus());
  ASSERT_TRUE(harness.running->wait_ready(std::chrono::seconds(10)));
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string key = "k" + std::to_string(i), large(kValueBytes, 'v');
    model::Reply reply = in_keys ? harness.put(key + large, "v") : harness.put(key, large);
    ASSERT_EQ(reply.error, model::Error::kNone);
  }
}

ChildOptions start(const std::string& folder, int64_t limit_bytes) {
  return {{"--listen-client-urls=http://127.0.0.1:0", "--advertise-client-urls=http://127.0.0.1:0",
           "--data-dir=data", "--memory-limit-bytes=1000000",
           "--memory-start-limit-bytes=" + std::to_string(limit_bytes)},
          {},
          folder};
}

void expect_refused(const std::string& folder, int64_t limit_bytes, const std::string& pattern) {
  std::string err;
  EXPECT_EQ(run_child(start(folder, limit_bytes), &err), 1) << err;
  EXPECT_THAT(err, HasSubstr(R"("level":"fatal")"));
  EXPECT_THAT(err, testing::ContainsRegex("\"error\":\"" + pattern + "\""));
  EXPECT_THAT(err, testing::Not(HasSubstr("ready to serve")));
}

void expect_started(const std::string& folder, int64_t limit_bytes) {
  Child child(start(folder, limit_bytes));
  EXPECT_NE(child.wait_line("ready to serve client requests"), "") << child.err();
  child.signal(SIGTERM);
  EXPECT_EQ(child.wait(), -SIGTERM);
}

TEST(MemoryStart, ACheckpointWhoseKeysWouldNotFitIsRefused) {
  std::string folder = make_folder();
  fill(folder + "/data", true, /*in_keys=*/true);
  expect_refused(folder, 1'000'000,
                 "the saved state needs about 1[89] MiB of memory, the limit is 1 MiB");
  expect_started(folder, 19'000'000);
}

TEST(MemoryStart, TheValuesOfACheckpointNeedNotFit) {
  std::string folder = make_folder();
  fill(folder + "/data", true);
  expect_started(folder, 1'000'000);
}

TEST(MemoryStart, ALogThatWouldNotFitIsRefused) {
  std::string folder = make_folder();
  fill(folder + "/data", false);
  expect_refused(folder, 4'000'000,
                 "the saved state needs more than [0-9]+ MiB of memory, the limit is 3 MiB");
  // The need is 18,350,080 bytes, in the allocator's size class of 112 KiB, and little per key.
  expect_refused(folder, 18'300'000, "the saved state needs more than 17 MiB of memory, .*");
  expect_started(folder, 18'550'000);
}

TEST(MemoryStart, TheStartsLimitIsNotBelowTheDatas) {
  std::string err;
  EXPECT_EQ(run_child(start(make_folder(), 999'999), &err), 1) << err;
  EXPECT_THAT(err, HasSubstr("--memory-start-limit-bytes=999999 is below the memory limit of "
                             "1000000 bytes (--memory-limit-bytes)"));
  ChildOptions beyond = start(make_folder(), INT64_MAX);
  EXPECT_EQ(run_child(beyond, &err), 1) << err;
  EXPECT_THAT(err, HasSubstr("--memory-start-limit-bytes=9223372036854775807 exceeds the "));
}

}  // namespace
}  // namespace keelson::main
