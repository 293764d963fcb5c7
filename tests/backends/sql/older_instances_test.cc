// A start beside the row of an instance with a lower feature level.
#include "backends/sql/tables/older_instances.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>

#include "backends/sql/tables/instance_table.h"
#include "backends/state/engine/engine.h"
#include "tests/backends/sql/server_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

// Calls a function in place of each pause.
class ScriptedPauses final : public base::Threads {
 public:
  explicit ScriptedPauses(base::Threads& real) : real_(real) {}
  std::unique_ptr<base::Thread> start(std::string name, std::function<void()> body) override {
    return real_.start(std::move(name), std::move(body));
  }
  void sleep(base::Duration time) override {
    total += time;
    meanwhile();
  }

  std::function<void()> meanwhile = [] {};
  base::Duration total{0};

 private:
  base::Threads& real_;
};

class OlderInstances : public testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(Server(machine_, shared_, "first").start()); }

  void add_row(uint64_t level, const std::string& heartbeat) {
    shared_.run("INSERT INTO {s}instances VALUES (5, 'old', '', '', " + std::to_string(level) +
                ", NULL, 0, " + heartbeat + ", 5)");
  }
  void beat() { shared_.run("UPDATE instances SET heartbeat = heartbeat + 1 WHERE id = 5"); }
  absl::Status check() {
    const FlakyDatabase database(*shared_.file, faults_, 1);
    return sql::refuse_older_instances(database, *shared_.file->connect({}).value(), pauses_);
  }

  Machine machine_;
  SharedFile shared_{machine_};
  Faults faults_;
  ScriptedPauses pauses_{machine_.threads};
};

TEST_F(OlderInstances, ALiveOneStopsTheStartBeforeTheInstanceJoins) {
  add_row(engine::kSupportedLevel - 1, "{now}");
  std::atomic<bool> done = false;
  std::thread old([&] {
    while (!done) {
      beat();
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  });
  const absl::Status refused = Server(machine_, shared_, "new").start();
  done = true;
  old.join();
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.message()),
              testing::AllOf(testing::HasSubstr("instance old runs an older release"),
                             testing::HasSubstr("stop all instances of that release")));
  EXPECT_EQ(shared_.number("SELECT count(*) FROM instances WHERE name = 'new'"), 0);
}

TEST_F(OlderInstances, ALiveOneOfTheSameLevelCausesNoWait) {
  add_row(engine::kSupportedLevel, "{now}");
  pauses_.meanwhile = [&] { beat(); };
  EXPECT_OK(check());
  EXPECT_EQ(pauses_.total, base::Duration(0));
}

TEST_F(OlderInstances, AnExpiredRowCausesNoWait) {
  add_row(1, "{now} - 10000");
  EXPECT_OK(check());
  EXPECT_EQ(pauses_.total, base::Duration(0));
}

TEST_F(OlderInstances, TheRowOfAKilledOneIsAwaitedUntilItExpires) {
  add_row(1, "{now} - 9000");
  pauses_.meanwhile = [] { std::this_thread::sleep_for(std::chrono::milliseconds(250)); };
  EXPECT_OK(check());
  EXPECT_LE(pauses_.total, std::chrono::seconds(1));
}

TEST_F(OlderInstances, ARowFromADumpWithAClockAheadIsAwaitedForALimitedTime) {
  add_row(1, "{now} + 3600000");
  EXPECT_OK(check());
  EXPECT_EQ(pauses_.total, std::chrono::milliseconds(sql::kLiveMilliseconds));
}

TEST_F(OlderInstances, NoneCanBeLiveOnAnExclusiveDatabase) {
  add_row(1, "{now}");
  pauses_.meanwhile = [&] { beat(); };
  EXPECT_OK(
      sql::refuse_older_instances(*shared_.file, *shared_.file->connect({}).value(), pauses_));
  EXPECT_EQ(check().code(), absl::StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace keelson::tests
