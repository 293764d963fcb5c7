// Batches whose append was cut off: whether they are in the log, and what their callers are told.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <thread>

#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

// Whatever still comes of the old connection finds the name of the process's batch taken.
void expect_taken(const sql::Database& file, int64_t counter) {
  auto late = file.connect({}).value();
  int64_t instance = 0;
  ASSERT_TRUE(late->execute("SELECT id FROM instances", {},
                            [&](const sql::Row& row) { instance = row.integer(0); })
                  .ok());
  EXPECT_EQ(late->append({{instance, counter}, 1, "x", false}).status().code(), sql::kConflict);
}

// Lets a batch grow older than `age`, and waits until the log has finished an attempt since then.
bool fails_to_connect_after(base::Duration age, const Faults& faults) {
  std::this_thread::sleep_for(age);
  const int before = faults.connects;
  return eventually([&] { return faults.connects >= before + 2; });
}

// The reading of the code's find: an empty batch that should take the name of one that was in the
// log after all was handed out with proposals that it did not have.
class InDoubtForLong : public testing::TestWithParam<bool> {};

TEST_P(InDoubtForLong, IsInTheLogOrRefusedForGood) {
  const bool committed = GetParam();
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  sql::SqlOptions options;
  options.append_timeout = std::chrono::milliseconds(500);
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1), options);
  ASSERT_OK(process.log->start(process.recorder));
  (committed ? faults.behind : faults.before) = 100;
  faults.leave = true;
  process.propose(1, "in doubt");
  process.propose(2, "behind it");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return !r.leadership.is_leader; }));
  ASSERT_TRUE(fails_to_connect_after(options.append_timeout, faults));
  ASSERT_FALSE(
      process.recorder.wait_for({}, [](const Recorded& r) { return r.outcomes.contains(1); }));
  faults.leave = false;
  faults.before = faults.behind = 0;
  faults.unreachable = false;
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.propose(3, "new");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(3); }));
  const std::vector<std::string> history = process.recorder.recorded().history;
  EXPECT_EQ(std::count(history.begin(), history.end(), "in doubt"), committed ? 1 : 0);
  EXPECT_EQ(process.recorder.recorded().outcomes[1], 1);
  expect_taken(*file, 1);
  process.log->stop();
}

INSTANTIATE_TEST_SUITE_P(InDoubt, InDoubtForLong, testing::Bool());

// The answer to the empty batch was lost in its turn. On the next connection the row under the old
// name was taken for the batch as it had been sent, which it was not: the process ended.
TEST(InDoubt, TheAnswerToAnEmptyBatchIsLost) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  sql::SqlOptions options;
  options.append_timeout = std::chrono::milliseconds(500);
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1), options);
  ASSERT_OK(process.log->start(process.recorder));
  faults.before = 100;
  faults.leave = true;
  process.propose(1, "in doubt");
  ASSERT_TRUE(eventually([&] { return faults.unreachable.load(); }));
  ASSERT_TRUE(fails_to_connect_after(options.append_timeout, faults));
  faults.before = 0;
  faults.behind = 100;
  faults.unreachable = false;
  ASSERT_TRUE(eventually([&] { return faults.unreachable.load(); }));
  faults.leave = false;
  faults.behind = 0;
  faults.unreachable = false;
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.propose(2, "new");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.size() == 2; }));
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().refused, std::vector<backends::ProposalId>{1});
  EXPECT_EQ(process.recorder.recorded().history, std::vector<std::string>{"new"});
}

// What the tables held already was not read back, and its proposals were forgotten: their callers
// waited until their time was over.
TEST(InDoubt, WhatTheTablesHoldIsTold) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  faults.behind = 100;
  faults.leave = true;
  process.propose(1, "in doubt");
  ASSERT_TRUE(eventually([&] { return faults.unreachable.load(); }));
  auto session = file->connect({}).value();
  for (const char* step :
       {"INSERT INTO applied_batches (instance, counter) SELECT instance, counter FROM log",
        "UPDATE checkpoint SET (applied_seq, applied_index, next_index, hash) = "
        "(SELECT seq, first_index, first_index + 1, hash FROM log)",
        "INSERT INTO etcd_rows (bucket, key, value) VALUES ('meta', 'term', 'x')",
        "DELETE FROM log"}) {
    ASSERT_TRUE(session->execute(step).ok()) << step;
  }
  faults.leave = false;
  faults.behind = 0;
  faults.unreachable = false;
  EXPECT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().installed, 1);
  EXPECT_EQ(process.recorder.recorded().refused.size(), 0u) << "it did happen";
}

// A batch whose first sending was cut off was sent again and refused, as by a full disk, which was
// told to its callers as the end of it. The first sending could still arrive and put it into the
// log.
TEST(InDoubt, ARefusalOfTheSecondSendingSaysNothingOfTheFirst) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  faults.before = 100;
  faults.leave = true;
  process.propose(1, "in doubt");
  ASSERT_TRUE(eventually([&] { return faults.unreachable.load(); }));
  faults.leave = false;
  faults.before = 0;
  faults.refused = 1;
  faults.unreachable = false;
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  EXPECT_EQ(faults.refused, 0);
  expect_taken(*file, 1);
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().history, std::vector<std::string>{"in doubt"});
  EXPECT_EQ(process.recorder.recorded().refused.size(), 0u);
}

}  // namespace
}  // namespace keelson::tests
