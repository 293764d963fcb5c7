// Revisions were never removed without somebody who asks for it: stores of clients that do not
// compact grew for ever, whatever --auto-compaction-retention said.
#include "backends/state/store/compaction/auto_compactor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

// Looks whenever it is time to; the revision is one higher at each look, and 1 at the first.
class Schedule {
 public:
  explicit Schedule(Retention retention, bool shared = false) : compactor(retention, shared) {}

  // What the next look asks for, or 0.
  Revision look() {
    now = std::max(now, compactor.next());
    state.current += step;
    return compactor.look(now, state).value_or(0);
  }
  // Looks until there is something to compact, which is done.
  Revision next() {
    for (int i = 0; i < 1000; ++i) {
      Revision revision = look();
      if (revision == 0) continue;
      finish(true);
      state.compacted = std::max(state.compacted, revision);
      return revision;
    }
    return 0;
  }
  void finish(bool done) { compactor.finished(done); }
  base::Duration elapsed() const { return now - begun; }

  const base::MonotonicTime begun{hours(5)};
  base::MonotonicTime now = begun;
  AutoCompactor compactor;
  AutoCompactor::State state{.current = 0, .compacted = -1, .leads = true};
  Revision step = 1;
};

// The revisions and times are those that an etcd's compactor gives under a clock of its own.
TEST(AutoCompactor, KeepsAPeriodAsEtcdDoes) {
  struct Row {
    base::Duration period, pause;
  };
  for (const Row& row : {Row{minutes(5), minutes(5)}, Row{minutes(59), minutes(59)},
                         Row{hours(1), hours(1)}, Row{seconds(2), seconds(2)}}) {
    Schedule schedule({.period = row.period});
    base::Duration at = row.period;
    for (Revision want : {1, 10, 20, 30}) {
      EXPECT_EQ(schedule.next(), want);
      EXPECT_EQ(schedule.elapsed(), at);
      at += row.pause;
    }
  }
}

TEST(AutoCompactor, CompactsEveryHourWhatIsOlderThanALongPeriod) {
  Schedule schedule({.period = hours(2)});
  for (int hour = 2; hour < 6; ++hour) {
    EXPECT_EQ(schedule.next(), hour == 2 ? 1 : (hour - 2) * 10);
    EXPECT_EQ(schedule.elapsed(), hours(hour));
  }
}

TEST(AutoCompactor, KeepsSoManyRevisions) {
  Schedule schedule({.revisions = 100});
  schedule.step = 40;
  EXPECT_EQ(schedule.next(), 20);
  EXPECT_EQ(schedule.elapsed(), minutes(10));
  EXPECT_EQ(schedule.next(), 60);
  EXPECT_EQ(schedule.elapsed(), minutes(15));
  schedule.step = 0;
  EXPECT_EQ(schedule.look(), 0) << "there is nothing new";
}

TEST(AutoCompactor, TriesAgainSoonAfterAFailure) {
  Schedule schedule({.period = hours(1)});
  Revision first = 0;
  while (first == 0) first = schedule.look();
  EXPECT_EQ(schedule.look(), 0) << "one at a time";
  schedule.finish(false);
  const base::MonotonicTime before = schedule.now;
  EXPECT_NE(schedule.look(), 0);
  EXPECT_EQ(schedule.now - before, minutes(6));
}

TEST(AutoCompactor, OnlyWatchesWhileAnotherLeads) {
  Schedule schedule({.period = hours(1)});
  schedule.state.leads = false;
  for (int i = 0; i < 50; ++i) EXPECT_EQ(schedule.look(), 0);
  schedule.state.leads = true;
  EXPECT_EQ(schedule.look(), 40) << "of an hour and a look before";
}

TEST(AutoCompactor, IsOffWithoutARetention) {
  AutoCompactor off({}, false);
  EXPECT_EQ(off.next().since_start, base::Duration::max());
}

// Several processes with the same flags on one log: one of them compacts, and another one goes on
// when it is gone.
TEST(AutoCompactor, OneOfSeveralProcessesCompacts) {
  for (const Retention& retention : {Retention{.period = minutes(30)},
                                     Retention{.period = hours(8)}, Retention{.revisions = 7}}) {
    Schedule first(retention, true), second(retention, true);
    second.now = first.now + seconds(20);
    second.state.first = false;
    int of_first = 0, of_second = 0;
    auto turn = [](Schedule& one, Schedule& other) {
      const Revision revision = one.look();
      other.state.current = one.state.current;
      if (revision == 0) return 0;
      one.finish(true);
      one.state.compacted = other.state.compacted = std::max(one.state.compacted, revision);
      return 1;
    };
    for (int i = 0; i < 400; ++i) {
      of_first += turn(first, second);
      of_second += turn(second, first);
    }
    EXPECT_GT(of_first, 20);
    EXPECT_LE(of_second, 1) << "at most once, where it saw a revision more than the first";
    for (int i = 0; i < 400; ++i) of_second += turn(second, first);
    EXPECT_GT(of_second, 20);
  }
}

class AutoCompactionTest : public ::testing::Test {
 protected:
  static StoreOptions options(Retention retention) {
    StoreOptions out = plain_options();
    out.retention = retention;
    return out;
  }
  static int count(Harness& harness, const std::string& message) {
    const std::vector<std::string> messages = harness.logger.messages();
    return static_cast<int>(std::count(messages.begin(), messages.end(), message));
  }
  static void pass(Harness& harness, base::Duration time) {
    harness.clock.advance(time);
    harness.turn();
  }
  static Error read_at(Harness& harness, Revision revision) {
    model::RangeRequest request;
    request.key = "k";
    request.revision = revision;
    return harness.range(request).get().error;
  }

  os::SystemThreads threads_;
  memory::MemoryLog log_{{}, threads_};
};

TEST_F(AutoCompactionTest, OldRevisionsGoAwayByThemselves) {
  Harness harness(log_, options({.period = minutes(10)}));
  harness.start();
  const Revision first = harness.put("k", "1").revision;
  Harness::eventually([&] {
    pass(harness, minutes(1));
    harness.put("k", "2");
    return read_at(harness, first) == Error::kCompacted;
  });
  EXPECT_EQ(read_at(harness, harness.put("k", "3").revision), Error::kNone);
  Harness::eventually([&] { return count(harness, "completed auto periodic compaction") > 0; });
}

// A kube-apiserver compacts on its own account, to revisions that may be behind or ahead.
TEST_F(AutoCompactionTest, SomebodyElseMayCompactToo) {
  Harness harness(log_, options({.revisions = 10}));
  harness.start();
  for (int round = 0; round < 5; ++round) {
    const Revision last = harness.fill(20, "v");
    const Error error =
        harness.propose(command_of(model::CompactionRequest{last - 2, false})).get().error;
    EXPECT_EQ(error, Error::kNone);
    pass(harness, minutes(5));
    Harness::eventually(
        [&] { return count(harness, "completed auto revision compaction") > round; });
  }
  for (const std::string& message : harness.logger.messages()) {
    EXPECT_EQ(message.find("failed auto"), std::string::npos) << message;
  }
}

}  // namespace
}  // namespace keelson::store
