// Failovers and restores: the revision is bumped unless it is proven that no write was lost.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "backends/contract/revision_bump.h"
#include "backends/sql/tables/batch.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/server_record.h"
#include "tests/backends/sql/server_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

class LostHistory : public testing::Test {
 protected:
  std::unique_ptr<Server> start(const std::string& name) {
    auto server = std::make_unique<Server>(machine_, shared_, name);
    server->faults.server = server_;
    EXPECT_OK(server->start());
    return server;
  }
  // Copies the tables, or replaces them by the copy.
  void copy_tables(const std::string& from, const std::string& to) {
    const auto session = shared_.file->connect({}).value();
    ASSERT_OK(session->transaction([&] {
      for (const std::string table :
           {"log_head", "log", "checkpoint", "kv", "etcd_rows", "instances", "applied_batches"}) {
        const std::string rows = " SELECT * FROM " + from + table;
        if (!to.empty()) {
          KEELSON_RETURN_IF_ERROR(session->execute("CREATE TABLE " + to + table + " AS" + rows));
          continue;
        }
        KEELSON_RETURN_IF_ERROR(session->execute("DELETE FROM " + table));
        KEELSON_RETURN_IF_ERROR(session->execute("INSERT INTO " + table + rows));
      }
      return absl::OkStatus();
    }));
  }
  void fail_over(std::initializer_list<Server*> servers, bool loses_writes) {
    for (Server* server : servers) server->faults.unreachable = true;
    if (loses_writes) copy_tables("replica_", "");
    ++server_;
    for (Server* server : servers) {
      server->faults.server = server_;
      server->faults.unreachable = false;
    }
  }
  static int64_t bumps_after_a_write(Server& server) {
    EXPECT_TRUE(eventually([&] { return server.put("later") == model::Error::kNone; }));
    return server.running->store().published_revision() / backends::kDefaultBump;
  }

  Machine machine_;
  SharedFile shared_{machine_};
  int server_ = 0;
};

TEST_F(LostHistory, ALosslessFailoverBumpsNothing) {
  const auto a = start("a"), b = start("b");
  ASSERT_EQ(a->put("key"), model::Error::kNone);
  fail_over({a.get(), b.get()}, false);
  EXPECT_EQ(bumps_after_a_write(*a), 0);
  EXPECT_EQ(bumps_after_a_write(*b), 0);
  EXPECT_EQ(bumps_after_a_write(*start("c")), 0);
}

// On Galera, an instance exited if one of its first writes met that of a running instance.
TEST_F(LostHistory, AStartRepeatsEachWriteThatLosesAConflict) {
  const auto running = start("a");
  ASSERT_EQ(running->put("key"), model::Error::kNone);
  int write = 0;
  for (bool reached = true; reached;) {
    Server starting(machine_, shared_, "b");
    starting.faults.conflict_at = ++write;
    ASSERT_OK(starting.start()) << write;
    reached = starting.faults.conflict_at.exchange(0) <= 0;
    EXPECT_EQ(starting.get("key"), "key");
    EXPECT_EQ(bumps_after_a_write(starting), 0);
  }
  EXPECT_GT(write, 3);
}

TEST_F(LostHistory, ALossIsBumpedOnceForAllInstances) {
  const auto a = start("a"), b = start("b");
  ASSERT_EQ(a->put("kept"), model::Error::kNone);
  copy_tables("", "replica_");
  ASSERT_EQ(a->put("lost"), model::Error::kNone);
  ASSERT_EQ(b->get("lost"), "lost");
  fail_over({a.get(), b.get()}, true);
  EXPECT_EQ(bumps_after_a_write(*b), 1);
  EXPECT_EQ(bumps_after_a_write(*a), 1);
  EXPECT_EQ(a->get("kept"), "kept");
  EXPECT_EQ(a->get("lost"), "");
}

TEST_F(LostHistory, AWitnessThatStaysAwayProvesNothing) {
  const auto a = start("a"), b = start("b");
  b->faults.unreachable = true;
  fail_over({a.get()}, false);
  EXPECT_EQ(bumps_after_a_write(*a), 1);
}

// Galera's pause after a node's failure used up the time of the witnesses.
TEST_F(LostHistory, WitnessesAreNotLateWhileTheDatabaseStandsStill) {
  const auto a = start("a"), b = start("b");
  b->faults.unreachable = true;
  fail_over({a.get()}, false);
  ASSERT_TRUE(eventually([&] {
    return !sql::read_server_record(*shared_.file->connect({}).value()).value().witnesses.empty();
  }));
  a->faults.frozen = true;
  std::this_thread::sleep_for(std::chrono::seconds(4));  // longer than witness_timeout
  a->faults.frozen = false;
  b->faults.server = server_;
  b->faults.unreachable = false;
  EXPECT_EQ(bumps_after_a_write(*a), 0);
}

TEST_F(LostHistory, InstancesThatRememberNothingBumpOnce) {
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  EXPECT_EQ(bumps_after_a_write(*start("a")), 0) << "the same server";
  fail_over({}, false);
  auto first = start("a");
  EXPECT_EQ(bumps_after_a_write(*first), 1);
  EXPECT_TRUE(first->process->log->shared_database()->has_bumped_revision());
  first.reset();
  const auto again = start("a");
  EXPECT_FALSE(again->process->log->shared_database()->has_bumped_revision());
  EXPECT_EQ(bumps_after_a_write(*again), 1);
  EXPECT_EQ(again->get("key"), "key");
}

TEST_F(LostHistory, ARollbackOfTheSameServerIsNoticedAfterARestart) {
  shared_.data_dirs = TempFolders::make("data");
  ASSERT_EQ(start("a")->put("kept"), model::Error::kNone);
  copy_tables("", "replica_");
  ASSERT_EQ(start("b")->put("lost"), model::Error::kNone);
  EXPECT_EQ(bumps_after_a_write(*start("a")), 0) << "a position that is merely behind";
  copy_tables("replica_", "");
  EXPECT_EQ(bumps_after_a_write(*start("a")), 1);
  EXPECT_EQ(bumps_after_a_write(*start("b")), 1) << "the first bump covers its loss too";
}

TEST_F(LostHistory, AnUnusablePositionFileStopsNoStart) {
  shared_.data_dirs = TempFolders::make("data");
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  std::ofstream(shared_.data_dirs + "/a/sql_position.json") << "{\"seq\": 9";
  EXPECT_EQ(bumps_after_a_write(*start("a")), 0);
  std::ofstream(shared_.data_dirs + "/b") << "a file, so nothing can be written below it";
  EXPECT_EQ(bumps_after_a_write(*start("b")), 0);
}

TEST_F(LostHistory, ThePositionInAnotherStoreCausesNoBump) {
  shared_.data_dirs = TempFolders::make("data");
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  SharedFile other(machine_);
  other.data_dirs = shared_.data_dirs;
  Server server(machine_, other, "a");
  ASSERT_OK(server.start());
  EXPECT_EQ(bumps_after_a_write(server), 0);
}

// A mismatch of the checksum was taken for another history, and the bump hid the corruption.
TEST_F(LostHistory, ACorruptBatchIsReportedAndNotBumped) {
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  const int64_t last = shared_.number("SELECT seq FROM log_head");
  std::string commands;
  sql::append_command("intact", commands);
  ASSERT_OK(shared_.file->connect({}).value()->append({{7, 1}, 1, commands}));
  shared_.run("UPDATE log SET commands = replace(commands, 'intact', 'broken') WHERE instance = 7");
  Server server(machine_, shared_, "a");
  EXPECT_EQ(server.start().code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(server.process->fatal, testing::HasSubstr("does not match its checksum"));
  EXPECT_EQ(shared_.number("SELECT seq FROM log_head"), last + 1);
}

TEST_F(LostHistory, AHeadThatIsNotTheEndOfTheLogIsReportedAndNotBumped) {
  shared_.data_dirs = TempFolders::make("positions");
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  const auto expect_refusal = [&] {
    const int64_t head = shared_.number("SELECT seq FROM log_head");
    EXPECT_THAT(std::string(Server(machine_, shared_, "a").start().message()),
                testing::HasSubstr("log_head does not match the other tables"));
    EXPECT_EQ(sql::bump_revision(*shared_.file->connect({}).value(), 1).status().code(),
              sql::kRejected);
    EXPECT_EQ(shared_.number("SELECT seq FROM log_head"), head);
  };
  ASSERT_OK(shared_.file->connect({}).value()->append({.id = {7, 1}, .commands = ""}).status());
  shared_.run("UPDATE log_head SET hash = zeroblob(length(hash))");
  expect_refusal();
  shared_.run("UPDATE log_head SET seq = seq - 1");
  expect_refusal();
  shared_.run("UPDATE checkpoint SET applied_seq = (SELECT max(seq) FROM log)");
  shared_.run("DELETE FROM log");
  expect_refusal();
}

TEST_F(LostHistory, ALostBumpIsExceeded) {
  const auto a = start("a");
  copy_tables("", "replica_");
  ASSERT_OK(sql::bump_revision(*shared_.file->connect({}).value(), 3 * backends::kDefaultBump));
  EXPECT_EQ(bumps_after_a_write(*a), 3);
  fail_over({a.get()}, true);
  EXPECT_EQ(bumps_after_a_write(*a), 4);
}

TEST_F(LostHistory, AnOlderReleaseThatIsOnlyInTheDumpPreventsNoBump) {
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  shared_.run("INSERT INTO instances VALUES (5, 'old', '', '', 2, NULL, 0, 1000, 5)");
  fail_over({}, false);
  EXPECT_EQ(bumps_after_a_write(*start("a")), 1);
}

TEST_F(LostHistory, ABumpWaitsForAReadOnlyDatabaseAndPrecedesTheNextWrite) {
  const auto a = start("a");
  ASSERT_EQ(a->put("kept"), model::Error::kNone);
  copy_tables("", "replica_");
  ASSERT_EQ(a->put("lost"), model::Error::kNone);
  a->faults.no_writes = true;
  fail_over({a.get()}, true);
  ASSERT_TRUE(eventually([&] { return a->get("lost").empty() && a->get("kept") == "kept"; }));
  EXPECT_NE(a->put("refused"), model::Error::kNone);
  a->faults.no_writes = false;
  EXPECT_EQ(bumps_after_a_write(*a), 1);
  EXPECT_EQ(a->get("refused"), "");
}

TEST_F(LostHistory, AnotherStoreIsLeftAlone) {
  const auto a = start("a");
  a->faults.unreachable = true;
  shared_.run("UPDATE identity SET cluster_id = cluster_id - 1");
  const int64_t batches = shared_.number("SELECT seq FROM log_head");
  const int connects = a->faults.connects;
  fail_over({a.get()}, false);
  ASSERT_TRUE(eventually([&] { return a->faults.connects > connects + 5; }));
  EXPECT_NE(a->put("key"), model::Error::kNone);
  EXPECT_EQ(shared_.number("SELECT seq FROM log_head"), batches);
}

TEST(BumpAmount, ALaterRestoreLeadsHigherWhicheverDumpItLoads) {
  constexpr int64_t kHour = 3'600'000;
  sql::ServerRecord monday;
  monday.created_at = kHour;
  sql::ServerRecord restored = monday;
  for (const int64_t hour : {100, 101}) {
    restored.bumped += sql::bump_amount(restored, hour * kHour);
    restored.bumped_at = hour * kHour;
  }
  EXPECT_GT(sql::bump_amount(monday, 102 * kHour), restored.bumped + backends::kDefaultBump);
}

TEST_F(LostHistory, ARecordWithTheDeadlineOfAnEarlierReleaseIsStillRead) {
  ASSERT_EQ(start("a")->put("key"), model::Error::kNone);
  const auto session = shared_.file->connect({}).value();
  ASSERT_OK(session->transaction([&] {
    return sql::put_row(*session, "server", "record",
                        R"({"server":"x","due_bump":7,"due_at":9,"witnesses":[5]})");
  }));
  const sql::ServerRecord record = sql::read_server_record(*session).value();
  EXPECT_EQ(record.due_bump, 7);
  EXPECT_THAT(record.witnesses, testing::ElementsAre(5));
}

}  // namespace
}  // namespace keelson::tests
