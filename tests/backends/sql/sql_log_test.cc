// The SQL log on SQLite: alone on its file, and several on one that fails.

#include "backends/sql/sql_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <set>

#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using testing::HasSubstr;

TEST(SqlLog, TheClusterIsTheSameAtEveryStart) {
  Machine machine;
  const std::string path = TempFolders::make("sql") + "/k.sqlite";
  ClusterId cluster;
  for (int start = 0; start < 2; ++start) {
    Process process(machine, machine.open(path));
    ASSERT_OK(process.log->start(process.recorder));
    EXPECT_EQ(process.log->status().leader, process.log->identity().member);
    if (start == 0) cluster = process.log->identity().cluster;
    EXPECT_EQ(process.log->identity().cluster, cluster);
  }
}

// The rows that one look brings end exactly with the log, one before it and one behind it.
TEST(SqlLog, AnyNumberOfBatchesIsReadAtTheStart) {
  Machine machine;
  const int64_t portion = sql::kBatchesPerRead;
  for (int64_t batches : {portion - 1, portion, 2 * portion + 1}) {
    auto database = machine.open(TempFolders::make("sql") + "/k.sqlite");
    auto session = database->connect({}).value();
    ASSERT_OK(sql::prepare_schema(*session, *machine.random));
    std::string commands;
    sql::append_command("c", commands);
    for (int64_t i = 1; i <= batches; ++i) {
      ASSERT_TRUE(session->append({{7, i}, 1, commands, false}).ok());
    }
    session.reset();
    Process process(machine, std::move(database));
    ASSERT_OK(process.log->start(process.recorder));
    EXPECT_EQ(process.recorder.recorded().history.size(), static_cast<size_t>(batches));
    process.log->stop();
  }
}

TEST(SqlLog, TablesOfANewerVersionAreRefused) {
  Machine machine;
  const std::string path = TempFolders::make("sql") + "/k.sqlite";
  {
    Process process(machine, machine.open(path));
    ASSERT_OK(process.log->start(process.recorder));
    process.log->stop();
  }
  auto database = machine.open(path);
  auto session = database->connect({}).value();
  ASSERT_TRUE(session->execute("UPDATE schema_version SET version = 9").ok());
  session.reset();
  Process process(machine, std::move(database));
  EXPECT_THAT(error_message(process.log->start(process.recorder)), HasSubstr("version 9"));
}

// Batches in doubt: each proposal has one outcome, is in the log at most once, and all processes
// read the same log.
TEST(SqlLog, NothingTwiceAndNothingLostWhenConnectionsAreCut) {
  const uint64_t seed = run_seed();
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  std::vector<std::unique_ptr<Process>> processes;
  for (uint64_t i = 0; i < 3; ++i) {
    processes.push_back(std::make_unique<Process>(
        machine, std::make_unique<FlakyDatabase>(*file, faults, seed + i)));
    ASSERT_OK(processes.back()->log->start(processes.back()->recorder));
  }
  faults.before = 15;
  faults.behind = 15;
  constexpr uint64_t kEach = 200;
  for (uint64_t n = 1; n <= kEach; ++n) {
    for (size_t p = 0; p < processes.size(); ++p) {
      processes[p]->propose(n, std::to_string(p) + ":" + std::to_string(n));
      // Lets batches be small, so that there are many.
      if (n % 4 == 0)
        processes[p]->recorder.wait([&](const Recorded& r) { return r.outcomes.size() + 8 > n; });
    }
  }
  for (auto& process : processes) {
    ASSERT_TRUE(
        process->recorder.wait([](const Recorded& r) { return r.outcomes.size() == kEach; }));
    for (const auto& [id, outcomes] : process->recorder.recorded().outcomes)
      EXPECT_EQ(outcomes, 1) << id;
    EXPECT_EQ(process->recorder.recorded().refused.size(), 0u) << "there was time for all of them";
  }
  for (auto& process : processes) {
    ASSERT_TRUE(process->recorder.wait([&](const Recorded& r) { return r.next == 3 * kEach + 1; }));
    EXPECT_EQ(process->recorder.recorded().history, processes[0]->recorder.recorded().history);
    EXPECT_EQ(process->recorder.recorded().installed + process->recorder.recorded().backward, 0);
  }
  std::vector<std::string> history = processes[0]->recorder.recorded().history;
  EXPECT_EQ(std::set<std::string>(history.begin(), history.end()).size(), 3 * kEach);
  EXPECT_GT(processes[0]->recorder.recorded().leadership_reports, 1)
      << "cut connections were told as gaps";
  for (auto& process : processes) process->log->stop();
}

TEST(SqlLog, AWriteOfOneProcessIsBehindTheBarrierOfAnother) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process writer(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  Process reader(machine, std::make_unique<FlakyDatabase>(*file, faults, 2));
  ASSERT_OK(writer.log->start(writer.recorder));
  ASSERT_OK(reader.log->start(reader.recorder));
  for (uint64_t i = 1; i <= 50; ++i) {
    writer.propose(i, "x");
    ASSERT_TRUE(writer.recorder.wait([&](const Recorded& r) { return r.outcomes.contains(i); }));
    std::promise<backends::BarrierReply> promise;
    reader.log->read_barrier([&](backends::BarrierReply reply) { promise.set_value(reply); });
    const backends::BarrierReply reply = promise.get_future().get();
    EXPECT_EQ(reply.error, model::Error::kNone);
    EXPECT_EQ(reply.index, Index(i));
    ASSERT_TRUE(reader.recorder.wait([&](const Recorded& r) { return r.next > i; }))
        << "what the barrier names is read";
  }
  reader.log->stop();
  writer.log->stop();
}

TEST(SqlLog, OutOfReachIsToldAndEverythingRecovers) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  faults.unreachable = true;
  process.propose(1, "while out of reach");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return !r.leadership.is_leader; }));
  EXPECT_EQ(process.log->status().leader, MemberId());
  faults.unreachable = false;
  ASSERT_TRUE(process.recorder.wait(
      [](const Recorded& r) { return r.leadership.is_leader && r.outcomes.contains(1); }));
  EXPECT_EQ(process.recorder.recorded().history, std::vector<std::string>{"while out of reach"});
  process.log->stop();
}

TEST(SqlLog, AProcessEndsWhileItsDatabaseIsFrozen) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  faults.frozen = true;
  process.propose(1, "in vain");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return !r.leadership.is_leader; }));
  const base::MonotonicTime begun = machine.clock.now();
  process.log->stop();
  EXPECT_LT(machine.clock.now() - begun, std::chrono::seconds(8));
  EXPECT_EQ(process.recorder.recorded().history.size(), 0u);
}

// The server was frozen and another had taken its place. Its kernel still kept the connections up,
// so that the process waited for it until somebody restarted one of the two.
TEST(SqlLog, AFrozenServerIsLeftForAnother) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  sql::SqlOptions options;
  options.reconnect_after = std::chrono::seconds(1);
  options.append_timeout = std::chrono::seconds(20);
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1), options);
  ASSERT_OK(process.log->start(process.recorder));
  faults.frozen = true;
  process.propose(1, "sent to the frozen one");
  EXPECT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().history,
            std::vector<std::string>{"sent to the frozen one"});
}

// The thread that is to end a process whose database stands still waited itself, for the listener,
// which had been given a state to read: as long as that read was not answered nothing ended the
// process, and linearizable reads were not failed either.
TEST(SqlLog, AProcessEndsWhileItsDatabaseIsFrozenInALoad) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  std::atomic<bool> armed{false}, ended{false};
  std::promise<void> reads;
  int answered = 0;
  faults.in_load = [&] {
    if (!armed || ++answered != 2) return;  // the header is
    faults.frozen = true;
    reads.set_value();
  };
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  process.propose(1, "old");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  armed = true;
  auto session = file->connect({}).value();
  ASSERT_OK(session->execute("DELETE FROM log"));
  ASSERT_TRUE(session->execute("UPDATE log_head SET hash = zeroblob(32)").ok());
  reads.get_future().wait();
  // Longer than it takes to see that the database does not answer.
  process.recorder.wait_for(std::chrono::milliseconds(2500), [](const Recorded&) { return false; });
  std::jthread thaw([&] {
    for (int i = 0; i < 1000 && !ended; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    faults.frozen = false;
  });
  const base::MonotonicTime begun = machine.clock.now();
  process.log->stop();
  ended = true;
  EXPECT_LT(machine.clock.now() - begun, std::chrono::seconds(8));
}

// While the log's thread waited for a database that stood still, proposals gathered whose callers
// had given up long ago. When it answered again all of them were appended: writes that had been
// reported as failed, and without looking at them any more, happened minutes later.
TEST(SqlLog, ProposalsThatGrewOldBehindAnAppendAreRefused) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  sql::SqlOptions options;
  options.append_timeout = std::chrono::seconds(1);
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1), options);
  ASSERT_OK(process.log->start(process.recorder));
  faults.freeze_at_append = true;
  process.propose(1, "first");
  ASSERT_TRUE(eventually([&] { return faults.frozen.load(); }));
  process.propose(2, "old");
  std::this_thread::sleep_for(options.append_timeout + std::chrono::milliseconds(200));
  faults.frozen = false;
  ASSERT_TRUE(process.recorder.wait(
      [](const Recorded& r) { return r.outcomes.contains(1) && r.outcomes.contains(2); }));
  process.propose(3, "new");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(3); }));
  process.log->stop();
  EXPECT_THAT(process.recorder.recorded().refused, testing::Contains(2));
  EXPECT_THAT(process.recorder.recorded().history, testing::Not(testing::Contains("old")));
  EXPECT_THAT(process.recorder.recorded().history, testing::Contains("new"));
}

// They were refused when the append had ended only. A database whose standby is dead lets it wait
// for hours, and whatever was proposed meanwhile gathered in memory.
class StuckAppend : public testing::TestWithParam<bool> {};

TEST_P(StuckAppend, DoesNotKeepWhatIsBehindIt) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  const sqlite::SqliteDatabase& shared = *file;
  Faults faults;
  std::unique_ptr<sql::Database> database;
  if (GetParam()) {
    database = std::move(file);
  } else {
    database = std::make_unique<FlakyDatabase>(shared, faults, 1);
  }
  sql::SqlOptions options;
  options.append_timeout = std::chrono::seconds(1);
  Process process(machine, std::move(database), options);
  ASSERT_OK(process.log->start(process.recorder));
  auto writer = shared.connect({}).value();
  ASSERT_TRUE(writer->begin(sql::Isolation::kReadCommitted).ok());
  ASSERT_OK(writer->execute("UPDATE log_head SET seq = seq"));
  process.propose(1, "stuck");
  process.recorder.wait_for(std::chrono::milliseconds(500), [](const Recorded&) { return false; });
  process.propose(2, "behind it");
  EXPECT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(2); }));
  EXPECT_FALSE(
      process.recorder.wait_for({}, [](const Recorded& r) { return r.outcomes.contains(1); }));
  writer.reset();
  EXPECT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().refused, std::vector<backends::ProposalId>{2});
  EXPECT_EQ(process.recorder.recorded().history, std::vector<std::string>{"stuck"});
}

INSTANTIATE_TEST_SUITE_P(SqlLog, StuckAppend, testing::Bool());

// Every proposal woke the log's thread, which tried to connect: a database that had no connection
// left was asked for one as often as clients wrote.
TEST(SqlLog, ProposalsDoNotHurryTheNextConnection) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  faults.unreachable = true;
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return !r.leadership.is_leader; }));
  const int before = faults.connects;
  constexpr int kProposals = 200;
  for (uint64_t id = 1; id <= kProposals; ++id) {
    process.propose(id, "x");
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  EXPECT_LT(faults.connects - before, kProposals / 2);
  process.log->stop();
}

// The row at a process's position may have been cut, so that its hash cannot be compared. A head
// with fewer entries was then taken for one of the same history, and a linearizable read was
// answered by a state that had more than the database had left.
TEST(SqlLog, AHeadWithFewerEntriesIsOfAnotherHistory) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  auto session = file->connect({}).value();
  ASSERT_OK(sql::prepare_schema(*session, *machine.random));
  ASSERT_TRUE(session->execute("UPDATE log_head SET seq = 5, next_index = 7").ok());
  for (uint64_t next : {6, 7, 8}) {
    sql::Position mine;
    mine.seq = 4;
    mine.next_index = next;
    EXPECT_EQ(sql::read_head(*session, mine).value().same_history, next <= 7) << next;
  }
}

// Behind a pooler a look at the head could reach a server that had become a standby since the
// connection began: linearizable reads were answered as of what it had heard by then. Such a server
// gives no row, which was taken for an empty log.
TEST(SqlLog, AServerInRecoveryTellsNothing) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  auto session = file->connect({}).value();
  ASSERT_OK(sql::prepare_schema(*session, *machine.random));
  EXPECT_OK(sql::read_head(*session, {}));
  EXPECT_OK(sql::read_header(*session));
  ASSERT_TRUE(session->execute("DELETE FROM log_head").ok());
  ASSERT_TRUE(session->execute("DELETE FROM checkpoint").ok());
  EXPECT_EQ(sql::read_head(*session, {}).status().code(), sql::kConnectionLost);
  EXPECT_EQ(sql::read_header(*session).status().code(), sql::kConnectionLost);
}

// A dump is restored under a live process: the same seq, another history.
TEST(SqlLog, ADatabaseThatWentBackIsNoticedAndFollowed) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  for (uint64_t i = 1; i <= 3; ++i) {
    process.propose(i, "old " + std::to_string(i));
    ASSERT_TRUE(process.recorder.wait([&](const Recorded& r) { return r.outcomes.contains(i); }));
  }
  auto session = file->connect({}).value();
  std::string other;
  sql::append_command("another history", other);
  ASSERT_TRUE(session->begin(sql::Isolation::kReadCommitted).ok());
  ASSERT_TRUE(session->execute("DELETE FROM log WHERE seq > 1").ok());
  ASSERT_TRUE(session
                  ->execute("UPDATE log_head SET seq = 1, next_index = 2, "
                            "hash = (SELECT hash FROM log WHERE seq = 1)")
                  .ok());
  ASSERT_TRUE(session->append({{7, 1}, 1, other, false}).ok());
  ASSERT_TRUE(session->append({{7, 2}, 1, other, false}).ok());
  ASSERT_TRUE(session->commit().ok());
  ASSERT_TRUE(
      process.recorder.wait([](const Recorded& r) { return r.backward == 1 && r.next == 5; }));
  EXPECT_THAT(process.recorder.recorded().history,
              testing::ElementsAre("old 1", "another history", "another history", testing::_))
      << "and a revision bump";
  process.propose(9, "new");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(9); }));
  process.log->stop();
}

}  // namespace
}  // namespace keelson::tests
