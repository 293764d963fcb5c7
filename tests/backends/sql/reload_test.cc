// Processes that find the log cut before they have read it.
#include <gtest/gtest.h>

#include "tests/backends/sql/server_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

class Reload : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK(a_.start());
    write(20);
  }
  void write(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(a_.put("k" + std::to_string(written_++)), model::Error::kNone);
    }
  }
  // As if b had been paused for longer than a process counts as live.
  void leave_behind() {
    write(5);
    ASSERT_TRUE(eventually([&] { return shared_.unsaved() == 0; }));
    write(1);
    // Whatever b's own thread for it does meanwhile.
    ASSERT_TRUE(eventually([&] {
      shared_.run("DELETE FROM instances WHERE name = 'b'");
      // b may have been seen when the log was to be cut; the next step of the tables cuts it again.
      if (shared_.unsaved() == 0 && shared_.batches() != 0) write(1);
      return shared_.batches() == 0;
    })) << "the whole log is cut";
  }

  // For hooks in Faults, which the servers may call until they are destroyed.
  std::atomic<int> hook_calls_{0};
  Machine machine_;
  SharedFile shared_{machine_};
  Server a_{machine_, shared_, "a"}, b_{machine_, shared_, "b"};
  int written_ = 0;
};

// A process was paused while the others went on, made a step of the tables and cut the whole log.
// It saw that the head had moved, found no rows, and took that for the end: every linearizable
// read on it timed out until somebody wrote again.
TEST_F(Reload, ALogThatWasCutToItsHeadIsNoticed) {
  ASSERT_OK(b_.start());
  ASSERT_EQ(b_.keys(false), written_);
  b_.faults.unreachable = true;
  ASSERT_TRUE(eventually([&] { return b_.process->log->status().leader == MemberId(); }));
  leave_behind();
  b_.faults.unreachable = false;
  EXPECT_EQ(b_.keys(false), written_);
}

// The same at a start, between the look at the tables and the one at the log: the process said that
// it serves, at a batch that was far behind the head.
TEST_F(Reload, ALogThatWasCutToItsHeadDuringTheStart) {
  ASSERT_TRUE(eventually([&] { return shared_.unsaved() == 0; })) << "b need not write";
  b_.faults.behind_load = [&] {
    if (++hook_calls_ == 1) leave_behind();
  };
  ASSERT_OK(b_.start());
  EXPECT_GT(hook_calls_, 0);
  EXPECT_EQ(b_.keys(true), written_);
  EXPECT_EQ(b_.keys(false), written_);
}

// A load that failed in the middle was installed as far as it had come, and the failure looked at
// afterwards: a process whose connection broke at the wrong moment answered that the store was
// empty, to linearizable reads too when the half that it had held the right index.
TEST_F(Reload, ThatFailsAtAnyReadLeavesWhatWasThere) {
  ASSERT_OK(b_.start());
  const int before = written_;
  ASSERT_EQ(b_.keys(false), before);
  b_.faults.unreachable = true;
  ASSERT_TRUE(eventually([&] { return b_.process->log->status().leader == MemberId(); }));
  leave_behind();
  b_.faults.leave = true;
  int failed = 0;
  for (int answered = 0; b_.keys(true) == before; ++answered) {
    b_.faults.load_reads = answered;
    b_.faults.unreachable = false;
    ASSERT_TRUE(eventually([&] { return b_.faults.unreachable || b_.keys(true) == written_; }));
    if (b_.faults.unreachable) ++failed;
  }
  EXPECT_EQ(b_.keys(true), written_);
  EXPECT_GE(failed, 1 + backends::kBucketCount) << "the header and every bucket";
  b_.faults.leave = false;
  b_.faults.unreachable = false;
  EXPECT_EQ(b_.keys(false), written_);
}

// A dump was read back table by table under live processes. One that loaded when the checkpoint was
// there and the keys were not served an empty store, and its next compaction removed what came
// afterwards. What is half there is refused until it is whole.
TEST_F(Reload, ADumpThatIsBeingReadBackIsNotTakenForTheWhole) {
  b_.faults.behind_load = [&] { ++hook_calls_; };
  ASSERT_OK(b_.start());
  const int64_t had = b_.keys(false);
  b_.faults.unreachable = true;
  ASSERT_TRUE(eventually([&] { return b_.process->log->status().leader == MemberId(); }));
  leave_behind();
  shared_.run("CREATE TABLE dump AS SELECT * FROM kv");
  shared_.run("DELETE FROM kv");
  const int before = hook_calls_;
  b_.faults.unreachable = false;
  ASSERT_TRUE(eventually([&] { return hook_calls_ > before + 1; })) << "it is tried again";
  EXPECT_EQ(b_.keys(true), had);
  Server late(machine_, shared_, "late");
  EXPECT_NE(error_message(late.start()).find("if a dump is being restored, wait for it to finish"),
            std::string::npos);
  shared_.run("INSERT INTO kv SELECT * FROM dump");
  EXPECT_EQ(b_.keys(false), written_);
}

// The same of the log's head: without its row every process took what it had for the newest, and
// answered linearizable reads with it.
TEST_F(Reload, AHeadThatIsNotThereProvesNothing) {
  ASSERT_EQ(a_.keys(false), written_);
  shared_.run("CREATE TABLE dump AS SELECT * FROM log_head");
  shared_.run("DELETE FROM log_head");
  EXPECT_EQ(a_.keys(false), -1);
  EXPECT_EQ(a_.keys(true), written_);
  shared_.run("INSERT INTO log_head SELECT * FROM dump");
  EXPECT_EQ(a_.keys(false), written_);
}

// Between its first heartbeat and the end of its first load a process gave no sign of life. After
// ten seconds the others took it for dead and cut the log that it was about to read, so that a
// process with a large store could not join a busy cluster.
TEST_F(Reload, AProcessLivesWhileItLoads) {
  auto heartbeat = [&] {
    return shared_.number("SELECT coalesce(max(heartbeat), 0) FROM instances WHERE name = 'b'");
  };
  bool beat = false;
  b_.faults.in_load = [&] {
    if (++hook_calls_ > 1) return;
    const int64_t before = heartbeat();
    beat = eventually([&] { return heartbeat() > before; }, std::chrono::seconds(10));
  };
  ASSERT_OK(b_.start());
  EXPECT_TRUE(beat);
}

}  // namespace
}  // namespace keelson::tests
