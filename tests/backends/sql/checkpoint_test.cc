// The checkpoint tables: after every step they hold exactly the rows of the state, whichever rows
// changed, were removed by compactions or came and went in between.

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <utility>

#include "api/base/wire.h"
#include "tests/backends/sql/checkpoint_fixture.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

// A compaction took a key and its removal from the state, of which the tables had the key alone. A
// step in the middle of the compaction did not write the removal, which was no longer there, and
// the key lived again in whoever loaded the tables.
TEST_F(Steps, AKeyThatACompactionTakesInTheMiddleOfAStep) {
  for (int i = 0; i < 10; ++i) driver_.put("gone" + std::to_string(i), "v");
  driver_.put("stays", "v");
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  driver_.erase("gone", "gonf");
  driver_.compact(driver_.engine.revision());
  for (int slice = 0; slice < 40; ++slice) {
    driver_.engine.publish();
    if (driver_.engine.compaction_hash_pending()) driver_.engine.compute_compaction_hash();
    driver_.engine.work_slice(1);
    driver_.put("another", "v");
    driver_.engine.publish();
    ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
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
    EXPECT_EQ(step(), nothing ? sql::CheckpointResult::kNotNeeded : sql::CheckpointResult::kSaved);
    if (!nothing) expect_equal();
  }
}

// A compaction ends without an entry of the log. What it took stayed in the tables until there was
// one, and whoever gave back the space of removed rows got none.
TEST_F(Steps, WhatACompactionTakesWithoutAnEntryIsRemovedToo) {
  for (int i = 0; i < 20; ++i) driver_.put("key", std::to_string(i));
  driver_.compact(driver_.engine.revision());
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 20u);
  driver_.settle();
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 1u);
  expect_equal();
  EXPECT_EQ(step(), sql::CheckpointResult::kNotNeeded);
}

// The last revision keeps its row through a compaction, also when it is a removal. A store without
// a key has none, nor has one of an etcd before 3.5.16, which took the removal along.
TEST_F(Steps, TablesAreWholeWithoutARowOfTheLastRevision) {
  driver_.apply(model::LeaseGrantRequest{60, 1});
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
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
    ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
    expect_equal();
  }
  ASSERT_TRUE(session_->execute("DELETE FROM kv").ok());
  EXPECT_TRUE(loaded(Bucket::kKey).empty());
}

// A connection that notes how many bytes each answer of key rows has.
class Answers final : public sql::ForwardingSession {
 public:
  using ForwardingSession::ForwardingSession;
  absl::StatusOr<int64_t> run(std::string_view text, sql::Params params, sql::RowFn row) override {
    const bool keys = text.find("lease FROM") != std::string_view::npos;
    if (keys) bytes.push_back(0);
    return inner_->run(text, params, [&](const sql::Row& each) {
      if (keys) bytes.back() += each.bytes(3).size() + each.bytes(6).size();
      row(each);
    });
  }

  std::vector<size_t> bytes;
};

// Values of a megabyte came two thousand at once, gigabytes in one answer of the database. An
// answer has few bytes or one row.
TEST_F(Steps, ALoadReadsFewBytesAtOnce) {
  for (int i = 0; i < 3000; ++i) driver_.put("small" + std::to_string(i), "v");
  for (int i = 0; i < 9; ++i)
    driver_.put("large" + std::to_string(i), std::string(1500 << 10, 'v'));
  driver_.put("small", "v");
  driver_.put("huge", std::string(9 << 20, 'v'));
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  expect_equal();
  Answers answers(dialect_, file_->connect({}).value());
  size_t rows = 0;
  sql::Loader::open(answers).value()->rows(Bucket::kKey, [&](auto, auto) { return ++rows > 0; });
  EXPECT_EQ(rows, 3011u);
  std::sort(answers.bytes.rbegin(), answers.bytes.rend());
  EXPECT_GT(answers.bytes.at(0), size_t{9} << 20) << "one row, however large";
  EXPECT_LE(answers.bytes.at(1), size_t{4} << 20);
  EXPECT_LE(answers.bytes.size(), 10u) << "small ones come together";
}

TEST_F(Steps, ALargeCompactionIsRemovedInPortions) {
  for (int i = 0; i < 5000; ++i) driver_.put("key", std::to_string(i));
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 5000u);
  driver_.compact(driver_.engine.revision());
  driver_.settle();
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  EXPECT_EQ(loaded(Bucket::kKey).size(), 1u);
  expect_equal();
}

TEST_F(Steps, OnlyTheOwnHistoryIsSaved) {
  driver_.put("a", "1");
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  driver_.put("a", "2");
  log_what_was_applied();
  seen_.hash[0] = static_cast<char>(seen_.hash[0] + 1);
  EXPECT_EQ(step(), sql::CheckpointResult::kWrongHistory);
  EXPECT_EQ(loaded_index(), 1u);
}

TEST_F(Steps, AStateThatIsBehindTheTablesIsNotSaved) {
  driver_.put("a", "1");
  auto old = driver_.engine.checkpoint();
  log_what_was_applied();
  const sql::Position then = seen_;
  driver_.put("a", "2");
  ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
  EXPECT_EQ(writer_.save(*session_, {*old, then, keys_}).value(),
            sql::CheckpointResult::kNotNeeded);
  expect_equal();
}

TEST_F(Steps, LongNamesAreStoredInChunks) {
  dialect_.max_row_key = 100;
  dialect_.max_row_value = 100;
  for (const size_t size : {50, 6000, 3 << 20}) {
    std::string request;
    base::wire::append_bytes(request, 1, std::string(size, 'r'));
    driver_.apply(model::AuthRequest{model::AuthRequest::Kind::kRoleAdd, request});
    ASSERT_EQ(step(), sql::CheckpointResult::kSaved);
    expect_equal();
  }
  EXPECT_EQ(loaded(Bucket::kAuthRoles).size(), 3u);
  EXPECT_LE(session_->query_integer("SELECT max(length(key)) FROM etcd_rows").value(), 100);
}

// After any commit of a large checkpoint, the tables hold the old state or the new one. Another
// instance then finishes or undoes it.
TEST_F(Steps, ALargeOneIsInterruptedAfterEachTransaction) {
  const std::string value(100 << 10, 'v');
  bool interrupted = true;
  int commits = 0;
  for (; interrupted; ++commits) {
    const SavedRows before(*driver_.engine.checkpoint());
    const uint64_t old_index = driver_.index;
    for (int i = 0; i < 25; ++i) driver_.put("key" + std::to_string(i), value);
    driver_.apply(model::LeaseGrantRequest{60, 1 + commits});
    driver_.compact(driver_.engine.revision());
    driver_.settle();
    log_what_was_applied();
    int left = commits;
    const auto crash = [&] {
      return left-- == 0 ? absl::AbortedError("killed") : absl::OkStatus();
    };
    interrupted = !sql::CheckpointWriter({1, crash})
                       .save(*session_, {*driver_.engine.checkpoint(), seen_, keys_, 1 << 20})
                       .ok();
    const bool moved = loaded_index() != old_index;
    if (moved || old_index != 0)
      expect_equal(moved ? SavedRows(*driver_.engine.checkpoint()) : before);

    if (interrupted) {
      EXPECT_EQ(step(), sql::CheckpointResult::kRetry) << "its writer may be alive";
    }
    EXPECT_NE(step(), sql::CheckpointResult::kRetry);
    expect_equal();
    EXPECT_EQ(session_->query_integer("SELECT count(*) FROM kv").value(), 25);
    EXPECT_EQ(sql::read_header(*session_).value().phase, sql::CheckpointPhase::kComplete);
  }
  EXPECT_GT(commits, 4);
}

TEST_F(Steps, ASoleWriterDoesNotWaitForTheWriterOfAnUnfinishedOne) {
  for (int i = 0; i < 25; ++i) driver_.put("key" + std::to_string(i), std::string(100 << 10, 'v'));
  log_what_was_applied();
  const auto source = driver_.engine.checkpoint();
  const sql::CheckpointInput input{*source, seen_, keys_, 1 << 20};
  const auto crash = [] { return absl::AbortedError("killed"); };
  ASSERT_FALSE(sql::CheckpointWriter({1, crash}).save(*session_, input).ok());
  sql::CheckpointWriter restarted({.instance = 2, .sole_writer = true});
  EXPECT_EQ(restarted.save(*session_, input).value(), sql::CheckpointResult::kSaved);
  expect_equal();
}

TEST_F(Steps, ARevisionBumpIsSavedAndLoaded) {
  engine::Driver driver({.leaderless = true});
  driver.put("a", "1");
  driver.put("a", "2");
  ASSERT_EQ(driver.apply(model::RevisionBumpRequest{1000}).error, model::Error::kNone);
  driver.settle();
  EXPECT_EQ(driver.engine.revision(), 1003);
  EXPECT_EQ(driver.engine.compact_revision(), 1003);
  EXPECT_EQ(driver.apply(model::RevisionBumpRequest{INT64_MAX}).error, model::Error::kFutureRev);
  driver_.index = driver.index;
  log_what_was_applied();
  ASSERT_OK(writer_.save(*session_, {*driver.engine.checkpoint(), seen_, keys_}));
  expect_equal(SavedRows(*driver.engine.checkpoint()));
}

}  // namespace
}  // namespace keelson::tests
