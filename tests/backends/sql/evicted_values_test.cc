// Stores on the SQL log with a tiny value cache: restart, replay of the log, and a second instance.
#include <gmock/gmock.h>

#include "backends/sql/log/backlog.h"
#include "tests/backends/sql/server_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

constexpr int64_t kCacheBytes = 64 << 10;
constexpr int kKeys = 60;

std::string large_value(int number) {
  return std::to_string(number) + std::string(100'000, static_cast<char>('a' + number % 26));
}

class EvictedValues : public testing::Test {
 protected:
  std::unique_ptr<Server> make(const std::string& name, int64_t start_limit = 0) {
    values::SpillOptions spill{.directory = directory_, .reserved_bytes = 0};
    spill.max_load_bytes = start_limit;
    store::StoreOptions store;
    store.value_cache_bytes = kCacheBytes;
    store.memory_refuse_bytes = start_limit;
    return std::make_unique<Server>(machine_, shared_, name, store, spill);
  }
  static void fill(Server& server) {
    for (int i = 0; i < kKeys; ++i)
      ASSERT_EQ(server.put(std::to_string(i), large_value(i)), model::Error::kNone);
  }
  static void expect_evicted_and_readable(Server& server) {
    ASSERT_EQ(server.keys(false), kKeys);
    EXPECT_TRUE(eventually(
        [&] { return server.process->log->storage().values()->stored_through() > kKeys; }));
    for (int i = 0; i < kKeys; ++i)
      EXPECT_TRUE(server.get(std::to_string(i)) == large_value(i)) << i;
    EXPECT_GT(values::read_histogram(server.process->metrics).sum(), 0);
  }
  void fill_tables() {
    const auto server = make("first");
    ASSERT_OK(server->start());
    fill(*server);
    ASSERT_TRUE(eventually([&] { return shared_.unsaved() == 0; }));
  }

  Machine machine_;
  SharedFile shared_{machine_};
  std::string directory_ = TempFolders::make("values");
};

TEST_F(EvictedValues, EveryInstanceEvictsToItsOwnFile) {
  const auto writer = make("writer"), follower = make("follower");
  ASSERT_OK(writer->start());
  ASSERT_OK(follower->start());
  fill(*writer);
  expect_evicted_and_readable(*writer);
  expect_evicted_and_readable(*follower);
}

TEST_F(EvictedValues, TablesLargerThanTheStartLimitAreLoaded) {
  fill_tables();
  const auto server = make("second", 3 << 20);
  ASSERT_OK(server->start());
  expect_evicted_and_readable(*server);
}

TEST_F(EvictedValues, ALogLargerThanTheStartLimitIsReplayed) {
  {
    const auto server = make("first");
    ASSERT_OK(server->start());
    shared_.run(
        "CREATE TRIGGER no_checkpoint BEFORE INSERT ON kv BEGIN SELECT RAISE(FAIL, 'no'); END");
    fill(*server);
  }
  ASSERT_GE(shared_.unsaved(), kKeys);
  const auto server = make("second", 3 << 20);
  ASSERT_OK(server->start());
  expect_evicted_and_readable(*server);
}

// The tables are far behind, so the reload begins with a state that clients must not see again.
TEST_F(EvictedValues, ADamagedFileIsWrittenAgainWithoutGoingBack) {
  const auto server = make("first");
  ASSERT_OK(server->start());
  shared_.run(
      "CREATE TRIGGER no_checkpoint BEFORE INSERT ON kv BEGIN SELECT RAISE(FAIL, 'no'); END");
  fill(*server);
  backends::Log& log = *server->process->log;
  const std::shared_ptr<backends::ValueStore> damaged = log.storage().values();
  log.storage().report_damage(*damaged);
  EXPECT_EQ(log.storage().damage(), backends::Damage::kRepairing);
  EXPECT_TRUE(eventually([&] {
    EXPECT_EQ(server->keys(true), kKeys);
    return log.storage().damage() == backends::Damage::kNone;
  }));
  EXPECT_EQ(server->keys(true), kKeys);
  EXPECT_NE(log.storage().values(), damaged);
  expect_evicted_and_readable(*server);
  log.storage().report_damage(*damaged);
  EXPECT_EQ(log.storage().damage(), backends::Damage::kNone) << "that file has been replaced";
}

TEST_F(EvictedValues, WithoutADirectoryTheStartIsRefused) {
  fill_tables();
  directory_ += "/missing";
  EXPECT_THAT(error_message(make("second", 3 << 20)->start()),
              testing::ContainsRegex("the limit is 3 MiB.*--value-cache-dir"));
}

TEST(Backlog, CountsABatchUntilItsLastEntryIsApplied) {
  sql::Backlog backlog;
  backlog.add(4, 100);  // entries 1 to 3
  backlog.add(5, 10);
  backlog.trim(2);
  EXPECT_EQ(backlog.bytes(), 110U);
  backlog.trim(3);
  EXPECT_EQ(backlog.bytes(), 10U);
  backlog.trim(4);
  EXPECT_EQ(backlog.bytes(), 0U);
}

}  // namespace
}  // namespace keelson::tests
