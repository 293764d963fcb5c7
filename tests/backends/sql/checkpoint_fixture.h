// An engine, a log of batches of one entry each, and the checkpoint tables, in an SQLite file.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "backends/sql/driver/forwarding.h"
#include "backends/sql/tables/checkpoint_writer.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/schema.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/status.h"

namespace keelson::tests {

using backends::Bucket;
using engine::SavedRows;

class Steps : public testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(sql::prepare_schema(*session_, *machine_.random)); }

  // Brings the log to where the engine is.
  void log_what_was_applied() {
    while (logged_ < driver_.index) {
      std::string commands;
      sql::append_command("c", commands);
      seen_ = session_->append({{1, static_cast<int64_t>(++logged_)}, 1, commands}).value();
    }
  }
  sql::CheckpointResult step() {
    log_what_was_applied();
    return writer_.save(*session_, {*driver_.engine.checkpoint(), seen_, keys_}).value();
  }
  SavedRows::List loaded(Bucket bucket) {
    EXPECT_OK(session_->begin(sql::Isolation::kSnapshot));
    const auto loader = sql::Loader::open(*session_).value();
    SavedRows::List out;
    loader->rows(bucket, [&](std::string_view key, std::string_view value) {
      out.emplace_back(key, value);
      return true;
    });
    EXPECT_OK(loader->failure());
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
  uint64_t loaded_index() { return sql::read_header(*session_).value().applied_index; }
  void expect_equal(SavedRows rows) {
    EXPECT_EQ(Index(loaded_index()), rows.index());
    for (int i = 0; i < backends::kBucketCount; ++i) {
      const auto bucket = static_cast<Bucket>(i);
      EXPECT_TRUE(loaded(bucket) == rows.of(bucket)) << backends::bucket_name(bucket);
    }
  }
  void expect_equal() { expect_equal(SavedRows(*driver_.engine.checkpoint())); }

  Machine machine_;
  std::unique_ptr<sql::Database> file_ = machine_.open(TempFolders::make("sql") + "/k.sqlite");
  sql::Dialect dialect_ = file_->dialect();
  std::unique_ptr<sql::Session> session_ =
      std::make_unique<sql::ForwardingSession>(dialect_, file_->connect({}).value());
  sql::CheckpointWriter writer_{{.instance = 2}};
  engine::Driver driver_;
  uint64_t logged_ = 0;
  std::string finished_;
  sql::Position seen_;
  const crypt::Keys keys_{};
};

}  // namespace keelson::tests
