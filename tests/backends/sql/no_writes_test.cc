// A managed database makes itself read-only before its disk is full. That was taken for a lost
// connection: reads failed too, and the log told of a new connection ten times a second.
#include <gtest/gtest.h>

#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/server_harness.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

TEST(NoWrites, AreRefusedWhileReadsGoOn) {
  Machine machine;
  SharedFile shared(machine);
  Server one(machine, shared, "one");
  ASSERT_OK(one.start());
  ASSERT_EQ(one.put("a"), model::Error::kNone);
  const int64_t revision = one.running->store().published_revision();
  one.faults.no_writes = true;
  EXPECT_EQ(one.put("b"), model::Error::kNoLeader);
  EXPECT_EQ(one.keys(/*serializable=*/false), 1);
  EXPECT_NE(one.process->log->status().leader, MemberId());
  EXPECT_EQ(one.put("c"), model::Error::kNoLeader);
  EXPECT_EQ(one.running->store().published_revision(), revision);

  // By themselves, although the connections that were made meanwhile never take any.
  one.faults.no_writes = false;
  EXPECT_TRUE(eventually([&] { return one.put("d") == model::Error::kNone; }));
  EXPECT_EQ(one.keys(/*serializable=*/false), 2);
}

// A write that the store had admitted, but that did not fit, failed with "no leader".
TEST(NoWrites, APutThatDidNotFitGetsNoSpaceWithoutAnAlarm) {
  Machine machine;
  SharedFile shared(machine);
  Server one(machine, shared, "one");
  ASSERT_OK(one.start());
  ASSERT_EQ(one.put("a"), model::Error::kNone);
  one.faults.too_large = 1;
  EXPECT_EQ(one.put("b"), model::Error::kNoSpace);
  EXPECT_EQ(one.put("c"), model::Error::kNone);
  EXPECT_TRUE(one.running->store().status().alarms.empty());
  EXPECT_EQ(one.get("b"), "");
}

TEST(NoWrites, ADeleteThatDidNotFitCanBeRepeated) {
  Machine machine;
  SharedFile shared(machine);
  Server one(machine, shared, "one");
  ASSERT_OK(one.start());
  ASSERT_EQ(one.put("a"), model::Error::kNone);
  one.faults.too_large = 1;
  EXPECT_EQ(one.delete_key("a"), model::Error::kNoLeader);
  EXPECT_EQ(one.delete_key("a"), model::Error::kNone);
  EXPECT_EQ(one.get("a"), "");
}

TEST(NoWrites, AServerStartsAndServesReads) {
  Machine machine;
  SharedFile shared(machine);
  {
    Server one(machine, shared, "one");
    ASSERT_OK(one.start());
    ASSERT_EQ(one.put("a"), model::Error::kNone);
  }
  Server two(machine, shared, "two");
  two.faults.no_writes = true;
  ASSERT_OK(two.start());
  EXPECT_EQ(two.keys(/*serializable=*/false), 1);
  EXPECT_EQ(two.put("b"), model::Error::kNoLeader);
  // It cannot tell the others that it lives, but knows of itself.
  const std::vector<model::Member> members = two.process->log->shared_database()->live_members();
  ASSERT_EQ(members.size(), 1u);
  EXPECT_EQ(members[0].name, "two");
  EXPECT_EQ(members[0].id, two.process->log->identity().member);

  two.faults.no_writes = false;
  EXPECT_TRUE(eventually([&] { return two.put("c") == model::Error::kNone; }));
  EXPECT_TRUE(eventually(
      [&] { return shared.number("SELECT count(*) FROM instances WHERE name = 'two'") == 1; }));
}

// Nobody can renew a lease meanwhile, and each shall have its full time again.
TEST(NoWrites, LeasesBeginAnew) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  Faults faults;
  Process process(machine, std::make_unique<FlakyDatabase>(*file, faults, 1));
  ASSERT_OK(process.log->start(process.recorder));
  const int before = process.recorder.recorded().leadership_reports;
  faults.no_writes = true;
  process.propose(1, "a renewal");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  EXPECT_TRUE(
      process.recorder.wait([&](const Recorded& r) { return r.leadership_reports > before; }));
  process.log->stop();
  EXPECT_TRUE(process.recorder.recorded().leadership.is_leader);
  EXPECT_EQ(process.recorder.recorded().refused, std::vector<backends::ProposalId>{1});
}

// Whether a batch in doubt is in the log cannot be proved without writing. What came behind it must
// not wait for that.
TEST(NoWrites, ABatchInDoubtIsTold) {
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
  faults.no_writes = true;
  faults.unreachable = false;
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(1); }));
  process.propose(2, "behind it");
  ASSERT_TRUE(process.recorder.wait([](const Recorded& r) { return r.outcomes.contains(2); }));
  EXPECT_EQ(process.recorder.recorded().outcomes[1], 1);
  process.log->stop();
  EXPECT_EQ(process.recorder.recorded().refused, std::vector<backends::ProposalId>{2});
  EXPECT_EQ(process.recorder.recorded().history, std::vector<std::string>());
}

}  // namespace
}  // namespace keelson::tests
