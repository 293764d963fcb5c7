// The checkpoint tables: after every step they hold exactly the rows of the state, whichever rows
// changed, were removed by compactions or came and went in between.

#include "backends/sql/step.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <utility>

#include "backends/sql/housekeeper.h"
#include "backends/sql/loader.h"
#include "backends/sql/schema.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/manual_clock.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using backends::Bucket;
using engine::SavedRows;

// An engine, and a log of batches of one entry each beside it.
class Steps : public testing::Test {
 protected:
  void SetUp() override {
    file_ = machine_.open(TempFolders::make("sql") + "/k.sqlite");
    ASSERT_TRUE(file_->connect(false, session_).ok());
    ASSERT_OK(sql::prepare_schema(*file_, *session_, *machine_.random));
    encryption_.emplace(nullptr, *file_, 1);
  }
  // Brings the log to where the engine is.
  void log_what_was_applied() {
    while (logged_ < driver_.index) {
      std::string commands;
      sql::append_command("c", commands);
      ASSERT_TRUE(
          session_->append({{1, static_cast<int64_t>(++logged_)}, 1, commands, false}, seen_).ok());
    }
  }
  sql::StepOutcome step() {
    log_what_was_applied();
    sql::StepOutcome outcome = sql::StepOutcome::kNothing;
    sql::SqlError error = sql::move_checkpoint(
        *file_, *session_, {*driver_.engine.checkpoint(), seen_, keys_}, outcome);
    EXPECT_TRUE(error.ok()) << error.text;
    return outcome;
  }
  SavedRows::List loaded(Bucket bucket) {
    sql::CheckpointHeader header;
    EXPECT_TRUE(session_->begin(sql::Isolation::kSnapshot).ok());
    EXPECT_TRUE(sql::read_header(*file_, *session_, header).ok());
    const sql::SqlError whole = sql::check_whole(*file_, *session_, header);
    EXPECT_TRUE(whole.ok()) << whole.text;
    sql::Loader loader(*file_, *session_, header);
    SavedRows::List out;
    loader.rows(bucket, [&](std::string_view key, std::string_view value) {
      out.emplace_back(key, value);
      return true;
    });
    EXPECT_OK(loader.failure());
    EXPECT_EQ(loader.index(), Index(driver_.index));
    session_->rollback();
    return out;
  }
  // Since the last call.
  bool compaction_ended() {
    std::string now;
    SavedRows rows(*driver_.engine.checkpoint());
    for (const auto& [key, value] : rows.of(Bucket::kMeta)) {
      if (key == "finishedCompactRev") now = value;
    }
    return now != std::exchange(finished_, now);
  }
  uint64_t loaded_index() {
    sql::CheckpointHeader header;
    EXPECT_TRUE(sql::read_header(*file_, *session_, header).ok());
    return header.applied_index;
  }
  void expect_equal() {
    SavedRows rows(*driver_.engine.checkpoint());
    for (int i = 0; i < backends::kBucketCount; ++i) {
      const auto bucket = static_cast<Bucket>(i);
      EXPECT_EQ(loaded(bucket), rows.of(bucket)) << backends::bucket_name(bucket);
    }
  }

  Machine machine_;
  std::unique_ptr<sqlite::SqliteDatabase> file_;
  std::unique_ptr<sql::Session> session_;
  engine::Driver driver_;
  uint64_t logged_ = 0;
  std::string finished_;
  sql::Position seen_;
  const crypt::Keys keys_{};
  std::optional<sql::Encryption> encryption_;
};

// A compaction took a key and its removal from the state, of which the tables had the key alone. A
// step in the middle of the compaction did not write the removal, which was no longer there, and
// the key lived again in whoever loaded the tables.
TEST_F(Steps, AKeyThatACompactionTakesInTheMiddleOfAStep) {
  for (int i = 0; i < 10; ++i) driver_.put("gone" + std::to_string(i), "v");
  driver_.put("stays", "v");
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  driver_.erase("gone", "gonf");
  driver_.compact(driver_.engine.revision());
  for (int slice = 0; slice < 40; ++slice) {
    driver_.engine.publish();
    if (driver_.engine.compaction_hash_pending()) driver_.engine.compute_compaction_hash();
    driver_.engine.work_slice(1);
    driver_.put("another", "v");
    driver_.engine.publish();
    ASSERT_EQ(step(), sql::StepOutcome::kMoved);
    expect_equal();
  }
  driver_.settle();
  EXPECT_TRUE(driver_.engine.compaction_finished(driver_.engine.compact_revision()));
}

TEST_F(Steps, RandomHistories) {
  std::mt19937_64 random(run_seed());
  auto below = [&](uint64_t n) { return random() % n; };
  for (int round = 0; round < 30; ++round) {
    for (uint64_t i = below(60) + (round == 0); i > 0; --i) {
      const std::string key = "k" + std::to_string(below(30));
      switch (below(8)) {
        case 0:
          driver_.erase(key);
          break;
        case 1:
          driver_.erase("k1", "k2");
          break;
        case 2:
          driver_.apply(model::LeaseGrantRequest{static_cast<int64_t>(10 + below(9)),
                                                 static_cast<LeaseId>(1 + below(9))});
          break;
        case 3:
          driver_.apply(model::LeaseRevokeRequest{static_cast<LeaseId>(1 + below(9))});
          break;
        default:
          driver_.put(key, std::string(below(5) * 40, 'v'), static_cast<LeaseId>(below(2)));
      }
    }
    if (below(3) == 0)
      driver_.compact(driver_.engine.revision() - static_cast<Revision>(below(20)));
    if (below(2) == 0) {
      driver_.settle();
    } else {
      driver_.engine.publish();
      for (uint64_t slices = below(4); slices > 0; --slices) driver_.engine.work_slice(below(9));
      driver_.engine.publish();
    }
    const bool ended = compaction_ended();
    const bool nothing = driver_.index == logged_ && !ended;
    EXPECT_EQ(step(), nothing ? sql::StepOutcome::kNothing : sql::StepOutcome::kMoved);
    if (!nothing) expect_equal();
  }
}

// A compaction ends without an entry of the log. What it took stayed in the tables until there was
// one, and whoever gave back the space of removed rows got none.
TEST_F(Steps, WhatACompactionTakesWithoutAnEntryIsRemovedToo) {
  for (int i = 0; i < 20; ++i) driver_.put("key", std::to_string(i));
  driver_.compact(driver_.engine.revision());
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 20u);
  driver_.settle();
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 1u);
  expect_equal();
  EXPECT_EQ(step(), sql::StepOutcome::kNothing);
}

// The last revision keeps its row through a compaction, also when it is a removal. A store without
// a key has none, nor has one of an etcd before 3.5.16, which took the removal along.
TEST_F(Steps, TablesAreWholeWithoutARowOfTheLastRevision) {
  driver_.apply(model::LeaseGrantRequest{60, 1});
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  expect_equal();
  for (int i = 0; i < 20; ++i) driver_.put("key" + std::to_string(i), "v");
  driver_.erase("key", "kez");
  driver_.compact(driver_.engine.revision());
  for (int slice = 0; slice < 30; ++slice) {
    driver_.engine.publish();
    if (driver_.engine.compaction_hash_pending()) driver_.engine.compute_compaction_hash();
    driver_.engine.work_slice(1);
    driver_.apply(model::LeaseGrantRequest{60, 2 + slice});
    driver_.engine.publish();
    ASSERT_EQ(step(), sql::StepOutcome::kMoved);
    expect_equal();
  }
  ASSERT_TRUE(session_->execute("DELETE FROM kv").ok());
  EXPECT_TRUE(loaded(Bucket::kKey).empty());
}

// A connection that notes how many bytes each answer of key rows has.
class Answers final : public sql::Session {
 public:
  explicit Answers(sql::Session& session) : session_(session) {}
  sql::SqlError execute(std::string_view text, std::span<const sql::Param> params,
                        sql::RowFn row) override {
    const bool keys = text.find("lease FROM") != std::string_view::npos;
    if (keys) bytes.push_back(0);
    return session_.execute(text, params, [&](const sql::Row& each) {
      if (keys) bytes.back() += each.bytes(3).size() + each.bytes(6).size();
      row(each);
    });
  }
  sql::SqlError begin(sql::Isolation) override { return {}; }
  sql::SqlError commit() override { return {}; }
  void rollback() override {}
  sql::SqlError append(const Append&, sql::Position&) override { return {}; }
  sql::SqlError insert_rows(std::string_view, std::span<const std::string_view>,
                            absl::FunctionRef<bool(std::span<sql::Param>)>) override {
    return {};
  }
  sql::SqlError lock(bool, bool&) override { return {}; }
  sql::SqlError has_table(std::string_view, bool&) override { return {}; }
  sql::SqlError announce(int64_t) override { return {}; }
  sql::SqlError wait_notified(base::Duration, int64_t, Notified&) override { return {}; }
  sql::SqlError size(int64_t&, int64_t&) override { return {}; }
  sql::SqlError tidy() override { return {}; }

  std::vector<size_t> bytes;

 private:
  sql::Session& session_;
};

// Values of a megabyte came two thousand at once, gigabytes in one answer of the database. An
// answer has few bytes or one row.
TEST_F(Steps, ALoadReadsFewBytesAtOnce) {
  for (int i = 0; i < 3000; ++i) driver_.put("small" + std::to_string(i), "v");
  for (int i = 0; i < 9; ++i)
    driver_.put("large" + std::to_string(i), std::string(1500 << 10, 'v'));
  driver_.put("small", "v");
  driver_.put("huge", std::string(9 << 20, 'v'));
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  expect_equal();
  Answers answers(*session_);
  sql::CheckpointHeader header;
  ASSERT_TRUE(sql::read_header(*file_, answers, header).ok());
  size_t rows = 0;
  sql::Loader(*file_, answers, header).rows(Bucket::kKey, [&](auto, auto) { return ++rows > 0; });
  EXPECT_EQ(rows, 3011u);
  std::sort(answers.bytes.rbegin(), answers.bytes.rend());
  EXPECT_GT(answers.bytes.at(0), size_t{9} << 20) << "one row, however large";
  EXPECT_LE(answers.bytes.at(1), size_t{4} << 20);
  EXPECT_LE(answers.bytes.size(), 10u) << "small ones come together";
}

TEST_F(Steps, ALargeCompactionIsRemovedInPortions) {
  for (int i = 0; i < 5000; ++i) driver_.put("key", std::to_string(i));
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 5000u);
  driver_.compact(driver_.engine.revision());
  driver_.settle();
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 1u);
  expect_equal();
}

TEST_F(Steps, OnlyTheOwnHistoryIsSaved) {
  driver_.put("a", "1");
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  driver_.put("a", "2");
  log_what_was_applied();
  seen_.hash[0] = static_cast<char>(seen_.hash[0] + 1);
  EXPECT_EQ(step(), sql::StepOutcome::kWrongHistory);
  EXPECT_EQ(loaded_index(), 1u);
}

TEST_F(Steps, AStateThatIsBehindTheTablesIsNotSaved) {
  driver_.put("a", "1");
  auto old = driver_.engine.checkpoint();
  log_what_was_applied();
  const sql::Position then = seen_;
  driver_.put("a", "2");
  ASSERT_EQ(step(), sql::StepOutcome::kMoved);
  sql::StepOutcome outcome = sql::StepOutcome::kMoved;
  ASSERT_TRUE(sql::move_checkpoint(*file_, *session_, {*old, then, keys_}, outcome).ok());
  EXPECT_EQ(outcome, sql::StepOutcome::kNothing);
  expect_equal();
}

// Is only asked for its state.
class Unhearing : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry>) override {}
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}
  void on_install(backends::CheckpointReader&, bool) override {}
};

// Its state is of a history that the database has left, and while it gives it the log's thread
// loads the other one.
class LostState final : public Unhearing {
 public:
  LostState(engine::Driver& driver, sql::Mailbox& mailbox, const sql::Position& now)
      : driver_(driver), mailbox_(mailbox), now_(now) {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    auto source = driver_.engine.checkpoint();
    if (asked == 0) {
      mailbox_.turn_load();
      mailbox_.set_position(now_);
      mailbox_.turn_load();
    }
    return asked++ == 0 ? std::move(source) : nullptr;
  }
  std::atomic<int> asked{0};

 private:
  engine::Driver& driver_;
  sql::Mailbox& mailbox_;
  const sql::Position now_;
};

// The state was taken before a load and the position that should vouch for it behind the load, so
// that rows of a lost history went into the tables, for good and for every process.
TEST_F(Steps, AStateFromBeforeALoadIsNotSavedBehindIt) {
  for (int i = 0; i < 3; ++i) driver_.put("lost" + std::to_string(i), "v");
  log_what_was_applied();
  sql::Mailbox mailbox;
  base::Registry metrics;
  LostState lost(driver_, mailbox, seen_);
  sql::HousekeepingOptions options;
  options.instance = 5;
  options.step_bytes = 1;
  sql::Housekeeper housekeeper(std::move(options), {*file_, mailbox, *encryption_, machine_.clock,
                                                    machine_.logger, metrics});
  ASSERT_TRUE(housekeeper.enter(*session_).ok());
  housekeeper.appended(1);
  housekeeper.serve(lost);
  housekeeper.start(machine_.threads);
  EXPECT_TRUE(eventually([&] { return lost.asked >= 2; })) << "it is tried again";
  housekeeper.stop();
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
  sql::Mailbox mailbox;
  mailbox.set_position(seen_);
  base::Registry metrics;
  Giving giving(driver_);
  sql::HousekeepingOptions options;
  options.instance = 5;
  options.step_bytes = 1;
  sql::Housekeeper housekeeper(std::move(options),
                               {*file_, mailbox, *encryption_, clock, machine_.logger, metrics});
  ASSERT_TRUE(housekeeper.enter(*session_).ok());
  ASSERT_TRUE(session_->execute("ALTER TABLE kv RENAME TO kv_away").ok());
  housekeeper.appended(1);
  housekeeper.serve(giving);
  housekeeper.start(machine_.threads);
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
  housekeeper.stop();
}

// The log was kept back to the position that the last heartbeat had told, on a file of one process
// too: a second's worth of writes, 30 MB of them, stayed in the file beside what it had to hold.
TEST_F(Steps, TheLogOfOneProcessIsCutWithoutItsHeartbeat) {
  ManualClock clock;  // stands still: there is one heartbeat, before anything is written
  sql::Mailbox mailbox;
  base::Registry metrics;
  Giving giving(driver_);
  sql::HousekeepingOptions options;
  options.instance = 5;
  options.step_bytes = 1;
  sql::Housekeeper housekeeper(std::move(options),
                               {*file_, mailbox, *encryption_, clock, machine_.logger, metrics});
  ASSERT_TRUE(housekeeper.enter(*session_).ok());
  housekeeper.appended(1);
  housekeeper.serve(giving);
  housekeeper.start(machine_.threads);
  ASSERT_TRUE(eventually([&] { return giving.asked > 0; })) << "so there was the heartbeat";

  for (int i = 0; i < 3; ++i) driver_.put("key" + std::to_string(i), "v");
  log_what_was_applied();
  mailbox.set_position(seen_);
  housekeeper.appended(1);
  EXPECT_TRUE(eventually([&] {
    int64_t rows = -1;
    const sql::SqlError error =
        session_->execute(file_->expand("SELECT count(*) FROM {s}log"), {},
                          [&](const sql::Row& row) { rows = row.integer(0); });
    return error.ok() && rows == 0 && loaded_index() == driver_.index;
  }));
  housekeeper.stop();
}

}  // namespace
}  // namespace keelson::tests
