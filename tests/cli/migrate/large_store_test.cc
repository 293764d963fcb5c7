// Migrations of a store that is larger than the memory limit.
#include <gmock/gmock.h>

#include "tests/cli/migrate/migrate_harness.h"
#include "tests/support/sim_disk.h"

namespace keelson::tests {
namespace {

class LargeStore : public testing::Test {
 protected:
  LargeStore() {
    for (int i = 0; i < 600; ++i) {
      const std::string key = "k" + std::to_string(i % 500);
      const std::string value = std::to_string(i) + std::string(20'000, 'v');
      const model::PutRequest put{.key = key, .value = value};
      engine::encode_command(engine::command(put), life_.log.size() + 1, life_.log.emplace_back());
      life_.driver.apply(put);
    }
    save_snapshot(shop_, life_.driver.engine, "a");
    options_.max_bytes = 6 << 20;
    options_.temp_directory = shop_.folder;
  }
  void expect_copied(const std::string& from, const std::string& to) {
    EXPECT_EQ(shop_.migrate(from, to, options_), "") << from << " to " << to;
    EXPECT_EQ(shop_.report.destination.hash_kv, life_.driver.engine.hash_kv(0).hash) << to;
  }

  Workshop shop_;
  StoreLife life_{1, true};
  migrate::Options options_;
};

TEST_F(LargeStore, GoesThroughEveryKindOfStore) {
  expect_copied("snapshot:a", "sqlite:b");
  expect_copied("sqlite:b", "native:c");
  expect_copied("native:c", "kine-sqlite:d");
  expect_copied("kine-sqlite:d", "snapshot:e");
}

TEST_F(LargeStore, IsReplayedFromALog) {
  SqliteKeeper(shop_, "log").keep(life_, 10, false);
  expect_copied("sqlite:log", "snapshot:b");
}

TEST_F(LargeStore, KeepsItsKeysWhenTheRevisionIsBumped) {
  options_.bump_revision = 1000;
  EXPECT_EQ(shop_.migrate("snapshot:a", "snapshot:b", options_), "");
  EXPECT_EQ(shop_.report.destination.keys, 500);
  EXPECT_EQ(shop_.report.destination.revision, life_.driver.engine.revision() + 1000);
}

TEST_F(LargeStore, IsRefusedWithoutATemporaryDirectory) {
  options_.temp_directory = shop_.path("missing");
  EXPECT_THAT(shop_.migrate("snapshot:a", "snapshot:b", options_),
              testing::ContainsRegex("of memory, the limit is 6 MiB.*TMPDIR"));
}

TEST_F(LargeStore, AnUnreadableValueIsAnError) {
  SimDisk disk(1);
  ASSERT_TRUE(disk.make_dir("/tmp", 0700).ok());
  options_.temp_directory = "/tmp";
  const auto state = migrate::make_state(options_, shop_.parts(disk), {}, false);
  engine::SavedRows rows(*life_.driver.engine.checkpoint());
  ASSERT_OK(state->install(rows));
  ASSERT_OK(state->each_value([](auto, auto) {}));
  disk.crash();
  EXPECT_THAT(error_message(state->each_value([](auto, auto) {})),
              testing::HasSubstr("cannot read revision"));
  EXPECT_FALSE(state->failure().ok());
}

}  // namespace
}  // namespace keelson::tests
