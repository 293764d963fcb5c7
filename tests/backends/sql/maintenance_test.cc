// When the maintenance thread saves a checkpoint and truncates the log.
#include "backends/sql/log/maintenance.h"

#include <gtest/gtest.h>

#include "absl/cleanup/cleanup.h"
#include "backends/sql/log/heartbeat.h"
#include "backends/sql/tables/instance_table.h"
#include "tests/backends/sql/checkpoint_fixture.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/support/manual_clock.h"

namespace keelson::tests {
namespace {

// Maintenance and what it depends on. Every byte of log makes a checkpoint due.
struct MaintainedLog {
  MaintainedLog(Machine& machine, base::Clock& clock, sql::Database& database)
      : env{{*machine.files, machine.digests, clock, machine.threads, *machine.random,
             machine.logger, metrics},
            {.name = "",
             .peer_urls = {},
             .client_urls = {},
             .checkpoint_bytes = 1,
             .data_dir = "",
             .backend = "",
             .admit = nullptr,
             .may_remember = nullptr,
             .fatal = {}},
            database,
            5} {
    progress.set_server({{"file", 1}, "", true});
    EXPECT_OK(registry.join(*database.connect({}).value()));
  }
  void serve(backends::LogListener& listener) {
    maintenance.add_log_bytes(1);
    maintenance.serve(listener);
    maintenance.start();
  }

  base::Registry metrics;
  const sql::Environment env;
  sql::Progress progress;
  sql::ProposalQueue queue;
  sql::Encryption encryption{nullptr, env.database, env.instance};
  sql::Reencryption reencryption{encryption, env.logger};
  sql::InstanceRegistry registry{env, encryption, reencryption};
  sql::Maintenance maintenance{env, {progress, queue, encryption, reencryption, registry}};
};

// Is only asked for its state.
class Unhearing : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry>) override {}
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}
  void on_install(backends::CheckpointReader&, bool) override {}
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() override { return nullptr; }
};

// Its state is of a history that the database has left, and while it gives it the log's thread
// loads the other one.
class LostState final : public Unhearing {
 public:
  LostState(engine::Driver& driver, sql::Progress& progress, const sql::Position& now)
      : driver_(driver), progress_(progress), now_(now) {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    auto source = driver_.engine.checkpoint();
    if (asked == 0) {
      progress_.count_load();
      progress_.set_position(now_);
      progress_.count_load();
    }
    return asked++ == 0 ? std::move(source) : nullptr;
  }
  std::atomic<int> asked{0};

 private:
  engine::Driver& driver_;
  sql::Progress& progress_;
  const sql::Position now_;
};

// The state was taken before a load and the position that should vouch for it behind the load, so
// that rows of a lost history went into the tables, for good and for every process.
TEST_F(Steps, AStateFromBeforeALoadIsNotSavedBehindIt) {
  for (int i = 0; i < 3; ++i) driver_.put("lost" + std::to_string(i), "v");
  log_what_was_applied();
  MaintainedLog log(machine_, machine_.clock, *file_);
  LostState lost(driver_, log.progress, seen_);
  log.serve(lost);
  EXPECT_TRUE(eventually([&] { return lost.asked >= 2; })) << "it is tried again";
  log.maintenance.stop();
  EXPECT_EQ(loaded_index(), 0u);
}

// Gives the state whenever it is asked.
class Giving final : public Unhearing {
 public:
  explicit Giving(engine::Driver& driver) : driver_(driver) {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    ++asked;
    return driver_.engine.checkpoint();
  }
  std::atomic<int> asked{0};

 private:
  engine::Driver& driver_;
};

// A step that a full disk refuses was begun again five times a second, each time with all that it
// had to write: in PostgreSQL that takes room also when it fails.
TEST_F(Steps, OneThatFailsIsNotTriedAgainAtOnce) {
  driver_.put("key", "v");
  log_what_was_applied();
  ManualClock clock;
  MaintainedLog log(machine_, clock, *file_);
  log.progress.set_position(seen_);
  Giving giving(driver_);
  ASSERT_TRUE(session_->execute("ALTER TABLE kv RENAME TO kv_away").ok());
  log.serve(giving);
  ASSERT_TRUE(eventually([&] { return giving.asked > 0; }));
  // A heartbeat restores the instance's row. The second one proves that a whole round has run.
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(session_->execute("DELETE FROM instances").ok());
    clock.advance(std::chrono::seconds(1));
    ASSERT_TRUE(eventually([&] {
      bool found = false;
      const auto on_row = [&](const sql::Row&) { found = true; };
      return session_->execute("SELECT 1 FROM instances", {}, on_row).ok() && found;
    }));
  }
  EXPECT_EQ(giving.asked, 1);
  ASSERT_TRUE(session_->execute("ALTER TABLE kv_away RENAME TO kv").ok());
  clock.advance(std::chrono::seconds(5));
  EXPECT_TRUE(eventually([&] { return loaded_index() == driver_.index; }));
  log.maintenance.stop();
}

// The log was kept back to the position that the last heartbeat had told, on a file of one process
// too: a second's worth of writes, 30 MB of them, stayed in the file beside what it had to hold.
TEST_F(Steps, TheLogOfOneProcessIsCutWithoutItsHeartbeat) {
  ManualClock clock;  // stands still: there is one heartbeat, before anything is written
  MaintainedLog log(machine_, clock, *file_);
  Giving giving(driver_);
  log.serve(giving);
  ASSERT_TRUE(eventually([&] { return giving.asked > 0; })) << "so there was the heartbeat";

  for (int i = 0; i < 3; ++i) driver_.put("key" + std::to_string(i), "v");
  log_what_was_applied();
  log.progress.set_position(seen_);
  log.maintenance.add_log_bytes(1);
  EXPECT_TRUE(eventually([&] {
    int64_t rows = -1;
    const absl::Status error = session_->execute(
        "SELECT count(*) FROM log", {}, [&](const sql::Row& row) { rows = row.integer(0); });
    return error.ok() && rows == 0 && loaded_index() == driver_.index;
  }));
  log.maintenance.stop();
}

TEST_F(Steps, TheHeartbeatOfOneProcessIsWrittenSeldomAndIgnoresTheWallClock) {
  ManualClock clock;
  MaintainedLog log(machine_, clock, *file_);
  sql::Heartbeat heartbeat(log.env, log.progress, log.queue, log.registry);
  const auto is_written_after = [&](std::chrono::seconds time) {
    // As after the wall clock has been set back by an hour.
    EXPECT_OK(session_->execute("UPDATE instances SET heartbeat = heartbeat + 3600000"));
    clock.advance(time);
    EXPECT_OK(heartbeat.write_if_due(*session_));
    return sql::read_instances(*session_).value().at(0).heartbeat_age > -60'000;
  };
  EXPECT_TRUE(is_written_after(std::chrono::seconds(0)));
  EXPECT_FALSE(is_written_after(std::chrono::seconds(2)));
  EXPECT_TRUE(is_written_after(std::chrono::seconds(1)));
}

// Keeps the maintenance thread waiting, as a lock on the table kv does.
class Blocking final : public Unhearing {
 public:
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    entered = true;
    EXPECT_TRUE(eventually([&] { return released.load(); }));
    return nullptr;
  }
  std::atomic<bool> entered{false}, released{false};
};

// Whether the instance writes its row again, once that many seconds have passed.
bool heartbeat_follows(int seconds, MaintainedLog& log, ManualClock& clock, sql::Session& session) {
  EXPECT_OK(session.execute("DELETE FROM instances"));
  log.progress.note_contact(clock.now() + std::chrono::seconds(seconds));
  clock.advance(std::chrono::seconds(seconds));
  return eventually(
      [&] { return session.query_integer("SELECT count(*) FROM instances").value_or(0) == 1; });
}

// While a checkpoint waited for a lock, the instance left the member list, and the others could
// erase keys that it still used.
TEST_F(Steps, HeartbeatsGoOnWhileOneWaits) {
  Faults faults;
  FlakyDatabase shared(*file_, faults, 1);
  ManualClock clock;
  Blocking blocking;
  MaintainedLog log(machine_, clock, shared);
  const absl::Cleanup release = [&] { blocking.released = true; };
  log.serve(blocking);
  ASSERT_TRUE(eventually([&] { return blocking.entered.load(); }));
  const int connects = faults.connects;
  for (const int seconds : {3, 1, 1})
    ASSERT_TRUE(heartbeat_follows(seconds, log, clock, *session_));
  EXPECT_EQ(faults.connects, connects + 1);
}

TEST_F(Steps, HeartbeatsNeedNoConnectionOfTheirOwnOtherwise) {
  Faults faults;
  FlakyDatabase shared(*file_, faults, 1);
  ManualClock clock;
  MaintainedLog log(machine_, clock, shared);
  log.maintenance.start();
  ASSERT_TRUE(heartbeat_follows(1, log, clock, *session_));
  const int connects = faults.connects;
  for (const int seconds : {3, 3, 3})
    ASSERT_TRUE(heartbeat_follows(seconds, log, clock, *session_));
  EXPECT_EQ(faults.connects, connects);
}

// HistoryGuard reads the heartbeats on a new server as evidence of who was live on the old one.
TEST_F(Steps, NoHeartbeatIsWrittenOnAnotherServer) {
  MaintainedLog log(machine_, machine_.clock, *file_);
  const int64_t process = log.progress.server_process();
  EXPECT_EQ(log.registry.heartbeat(*session_, 7, process + 1), sql::other_server_error());
  EXPECT_EQ(session_->query_integer("SELECT seq FROM instances").value(), 0);
  EXPECT_OK(log.registry.heartbeat(*session_, 7, process));
  EXPECT_EQ(session_->query_integer("SELECT seq FROM instances").value(), 7);
}

}  // namespace
}  // namespace keelson::tests
