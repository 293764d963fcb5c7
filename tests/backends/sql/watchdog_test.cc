// When the watchdog breaks the connections to the database, and when it must not.
#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "backends/sql/log/reconnect_timer.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

// The seconds at which a timer fires. The instance cannot use the database from second 2 on.
std::vector<int> breaks_with_responses_until(int last_response) {
  const auto at = [](int second) { return base::MonotonicTime{std::chrono::seconds(second)}; };
  sql::ReconnectTimer timer(std::chrono::seconds(10));
  std::vector<int> breaks;
  for (int second = 2; second <= 100; ++second) {
    if (timer.should_break(at(second), at(std::min(second, last_response))))
      breaks.push_back(second);
  }
  return breaks;
}

TEST(ReconnectTimer, BreaksSilentConnectionsAtDoublingIntervals) {
  EXPECT_EQ(breaks_with_responses_until(0), (std::vector{12, 32, 72}));
}

TEST(ReconnectTimer, LeavesAConnectionThatResponds) {
  EXPECT_EQ(breaks_with_responses_until(100), std::vector<int>());
}

TEST(ReconnectTimer, BreaksAConnectionThatHasStoppedResponding) {
  EXPECT_EQ(breaks_with_responses_until(25), (std::vector{35, 55, 95}));
}

// Delays each statement, except those of probes.
class DistantDatabase final : public sql::ForwardingDatabase {
 public:
  using ForwardingDatabase::ForwardingDatabase;

  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sql::Session> session, inner_->connect(options));
    return std::make_unique<DistantSession>(*this, std::move(session));
  }
  void interrupt() override {
    ++interrupts;
    inner_->interrupt();
  }

  std::atomic<int> delay_milliseconds{0}, interrupts{0};

 private:
  class DistantSession final : public sql::ForwardingSession {
   public:
    DistantSession(const DistantDatabase& database, std::unique_ptr<sql::Session> inner)
        : ForwardingSession(database.dialect(), std::move(inner)), database_(database) {}
    absl::StatusOr<int64_t> run(std::string_view text, sql::Params params,
                                sql::RowFn row) override {
      std::this_thread::sleep_for(std::chrono::milliseconds(database_.delay_milliseconds));
      return inner_->run(text, params, row);
    }

   private:
    const DistantDatabase& database_;
  };
};

// Verifying a distant server takes many statements, none of which counted as a response. The
// watchdog broke the connection, and the verification began again.
TEST(SqlWatchdog, LeavesTheConnectionToAServerThatIsBeingVerified) {
  Machine machine;
  const auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  auto database =
      std::make_unique<DistantDatabase>(std::make_unique<FlakyDatabase>(*file, faults, 1));
  DistantDatabase& distant = *database;
  sql::SqlOptions options;
  options.reconnect_after = std::chrono::seconds(3);
  Process process(machine, std::move(database), options);
  ASSERT_OK(process.log->start(process.recorder));

  distant.delay_milliseconds = 800;
  ++faults.server;
  const base::MonotonicTime failed_over = machine.clock.now();
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return !r.leadership.is_leader; }));
  ASSERT_TRUE(eventually([&] { return process.recorder.recorded().leadership.is_leader; }));
  ASSERT_GT(machine.clock.now() - failed_over, 2 * options.reconnect_after)
      << "the verification must outlast the watchdog's patience";
  EXPECT_EQ(distant.interrupts, 0);
  distant.delay_milliseconds = 0;
  process.log->stop();
}

}  // namespace
}  // namespace keelson::tests
