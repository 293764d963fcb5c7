// Names, removal and compression of rotated logs.
#include "shim/os/log_backups.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <unistd.h>
#include <zlib.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "shim/os/system.h"
#include "tests/support/temp_folder.h"

namespace keelson::os {
namespace {

class LogBackupsTest : public testing::Test {
 protected:
  static std::string name_of(int day) {
    return "a-2025-01-0" + std::to_string(day) + "T00-00-00.000.log";
  }
  // Text that hardly compresses.
  static std::string noise(size_t size) {
    std::mt19937 random(static_cast<uint32_t>(size));
    std::string text(size, '\0');
    for (char& c : text) c = static_cast<char>(random());
    return text;
  }

  std::string path_of(const std::string& name) const { return folder_ + "/" + name; }
  void put(const std::string& name, const std::string& text) const {
    std::ofstream(path_of(name)) << text;
  }
  void tidy() const { LogBackups(path_of("a.log"), options_, clock_).tidy(); }

  std::set<std::string> names() const {
    std::set<std::string> found;
    for (const auto& entry : std::filesystem::directory_iterator(folder_))
      found.insert(entry.path().filename());
    return found;
  }

  // The text of a file, which is in gzip's format if its name says so.
  std::string text_of(const std::string& name) const {
    gzFile file = gzopen(path_of(name).c_str(), "rb");
    if (file == nullptr) return "missing";
    std::string text(size_t{2} << 20, '\0');
    const int size = gzread(file, text.data(), static_cast<unsigned>(text.size()));
    text.resize(static_cast<size_t>(std::max(size, 0)));
    EXPECT_EQ(gzdirect(file) == 0, name.ends_with(".gz")) << name;
    EXPECT_EQ(gzclose(file), Z_OK) << name;
    return text;
  }

  const std::string folder_ = tests::temp_folder("backups");
  RotationOptions options_{.enabled = true, .max_size_mb = 1, .compress = true};
  SystemClock clock_;
};

TEST_F(LogBackupsTest, OnlyBackupsAreCompressed) {
  const std::string text = noise(200'000), other = "a-is-not-the-time-of-a-day.log";
  put(name_of(1), text);
  put("a.log", "live");
  put(other, "other");
  put("a-b.log", "other");
  tidy();
  EXPECT_THAT(names(),
              testing::UnorderedElementsAre(name_of(1) + ".gz", "a.log", other, "a-b.log"));
  EXPECT_TRUE(text_of(name_of(1) + ".gz") == text);
}

TEST_F(LogBackupsTest, ABackupCountsOnceInAnyForm) {
  for (const std::string& name : {name_of(1), name_of(1) + ".gz.tmp", name_of(2) + ".gz",
                                  name_of(3), name_of(3) + ".gz", name_of(4) + ".gz", name_of(5)})
    put(name, "text");
  options_.max_backups = 3;
  tidy();
  EXPECT_THAT(names(),
              testing::ElementsAre(name_of(3) + ".gz", name_of(4) + ".gz", name_of(5) + ".gz"));
}

TEST_F(LogBackupsTest, ACompressedBackupKeepsItsAge) {
  put(name_of(1), "old");
  put(name_of(2), "new");
  std::filesystem::last_write_time(
      path_of(name_of(1)), std::filesystem::file_time_type::clock::now() - std::chrono::days(3));
  for (const uint64_t days : {uint64_t{4}, UINT64_MAX}) {
    options_.max_age_days = days;
    tidy();
    EXPECT_THAT(names(), testing::ElementsAre(name_of(1) + ".gz", name_of(2) + ".gz"));
  }
  options_.max_age_days = 2;
  tidy();
  EXPECT_THAT(names(), testing::ElementsAre(name_of(2) + ".gz"));
}

TEST_F(LogBackupsTest, WhatAKillHasLeftIsCompressedAgain) {
  put(name_of(1), "one");
  put(name_of(1) + ".gz.tmp", "half");
  put(name_of(2), "two");
  put(name_of(2) + ".gz", "half");  // etcd writes under the final name
  tidy();
  EXPECT_THAT(names(), testing::ElementsAre(name_of(1) + ".gz", name_of(2) + ".gz"));
  EXPECT_EQ(text_of(name_of(1) + ".gz"), "one");
  EXPECT_EQ(text_of(name_of(2) + ".gz"), "two");
}

// With the small text, only the last write of the compressed file fails.
TEST_F(LogBackupsTest, AFailedWriteLosesNothing) {
  put(name_of(1), noise(2000));
  put(name_of(2), noise(200'000));
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit full{1000, before.rlim_max};
  const auto handler = signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &full), 0);
  tidy();
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &before), 0);
  signal(SIGXFSZ, handler);
  EXPECT_THAT(names(), testing::ElementsAre(name_of(1), name_of(2)));
  tidy();
  EXPECT_TRUE(text_of(name_of(1) + ".gz") == noise(2000));
  EXPECT_TRUE(text_of(name_of(2) + ".gz") == noise(200'000));
}

TEST_F(LogBackupsTest, AFileThatAnotherServerCompressesIsLeftAlone) {
  put(name_of(1), "text");
  put(name_of(1) + ".gz.tmp", "half");
  const int other = open(path_of(name_of(1)).c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(flock(other, LOCK_EX), 0);
  tidy();
  close(other);
  EXPECT_THAT(names(), testing::ElementsAre(name_of(1), name_of(1) + ".gz.tmp"));
}

TEST_F(LogBackupsTest, ASinkCompressesWhatItRotates) {
  std::unique_ptr<LogSink> sink;
  ASSERT_EQ(make_file_sink(path_of("a.log"), options_, clock_, sink), "");
  const std::string line = noise(600'000);
  sink->write(base::LogLevel::kInfo, line);
  sink->write(base::LogLevel::kInfo, line);
  const auto compressed = testing::ElementsAre(testing::EndsWith(".log.gz"), "a.log");
  for (int i = 0; i < 3000 && !testing::Value(names(), compressed); ++i)
    sleep(std::chrono::milliseconds(10));
  ASSERT_THAT(names(), compressed);
  EXPECT_TRUE(text_of(*names().begin()) == line);
}

// Compressing the file would take minutes.
TEST_F(LogBackupsTest, NeitherLoggingNorTheEndWaitsForCompression) {
  constexpr uint64_t kSize = uint64_t{64} << 30;
  put(name_of(1), "");
  std::filesystem::resize_file(path_of(name_of(1)), kSize);
  std::unique_ptr<LogSink> sink;
  ASSERT_EQ(make_file_sink(path_of("a.log"), options_, clock_, sink), "");
  for (int i = 0; i < 3000 && !names().contains(name_of(1) + ".gz.tmp"); ++i)
    sleep(std::chrono::milliseconds(10));
  ASSERT_THAT(names(), testing::Contains(name_of(1) + ".gz.tmp"));
  for (int i = 0; i < 2; ++i) sink->write(base::LogLevel::kInfo, std::string(600'000, 'x'));
  sink.reset();
  EXPECT_THAT(names(), testing::ElementsAre(name_of(1), testing::EndsWith(".log"), "a.log"));
  EXPECT_EQ(std::filesystem::file_size(path_of(name_of(1))), kSize);
}

}  // namespace
}  // namespace keelson::os
