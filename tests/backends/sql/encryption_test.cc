// Protected values in the table kv: read with the keys, refused without them, and refused when
// somebody has put one in the place of another.
#include <gtest/gtest.h>

#include "backends/sql/crypt/keyring_table.h"
#include "backends/sql/tables/checkpoint_writer.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/schema.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/encryption_keys.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using backends::Bucket;
using engine::SavedRows;

class EncryptedTables : public testing::Test {
 protected:
  void SetUp() override {
    file_ = machine_.open(TempFolders::make("sql") + "/k.sqlite");
    session_ = file_->connect({}).value();
    ASSERT_OK(sql::prepare_schema(*session_, *machine_.random));
    // The first seeds bring the tables to their next version.
    const auto settle = [&](crypt::Keyring& keyring) {
      keyring = keys_->keyring();
      keyring.settled = "any";
      return absl::OkStatus();
    };
    ASSERT_OK(sql::KeyringTable(*file_, 1).update(settle));
    driver_.put("/s/a", "very secret");
    driver_.put("/s/b", "more secret");
    driver_.put("/p/a", "for everybody");
    driver_.erase("/s/b");
    std::string commands;
    for (uint64_t i = 0; i < driver_.index; ++i) sql::append_command("c", commands);
    const auto entries = static_cast<int64_t>(driver_.index);
    seen_ = session_->append({{1, 1}, entries, commands, false}).value();
    const auto source = driver_.engine.checkpoint();
    ASSERT_EQ(sql::CheckpointWriter({}).save(*session_, {*source, seen_, *keys_}).value(),
              sql::CheckpointResult::kSaved);
  }
  // "" or why the rows cannot be read.
  std::string load(std::shared_ptr<const crypt::Keys> keys, SavedRows::List& out) {
    EXPECT_TRUE(session_->begin(sql::Isolation::kSnapshot).ok());
    const auto loader = sql::Loader::open(*session_, std::move(keys)).value();
    loader->count_into(&scan_result_);
    loader->rows(Bucket::kKey, [&](std::string_view key, std::string_view value) {
      out.emplace_back(key, value);
      return true;
    });
    session_->rollback();
    return error_message(loader->failure());
  }
  int64_t number(std::string_view statement) {
    int64_t out = -1;
    EXPECT_TRUE(
        session_->execute(statement, {}, [&](const sql::Row& row) { out = row.integer(0); }).ok());
    return out;
  }

  Machine machine_;
  std::unique_ptr<sql::Database> file_;
  std::unique_ptr<sql::Session> session_;
  engine::Driver driver_;
  sql::Position seen_;
  const std::shared_ptr<const crypt::Keys> keys_ = keys_of("/s/");
  crypt::ScanResult scan_result_;
};

TEST_F(EncryptedTables, AreReadWithTheKeysAlone) {
  EXPECT_EQ(number("SELECT count(*) FROM kv WHERE instr(value, 'secret') > 0"), 0);
  EXPECT_EQ(number("SELECT count(*) FROM kv WHERE seed <> 0"), 2);
  SavedRows::List rows, none;
  EXPECT_EQ(load(keys_, rows), "");
  EXPECT_EQ(rows, SavedRows(*driver_.engine.checkpoint()).of(Bucket::kKey));
  EXPECT_EQ(scan_result_.by_seed[keys_->seed_for("/s/")], (crypt::ValueCount{2, 22}));
  EXPECT_EQ(scan_result_.by_seed[crypt::SeedId()], (crypt::ValueCount{1, 13}));
  EXPECT_NE(load(keys_of("/s/", 'b'), none).find("which this store does not have"),
            std::string::npos);
}

TEST_F(EncryptedTables, AnExchangedValueIsRefused) {
  const auto moved =
      "UPDATE kv SET value = (SELECT value FROM kv WHERE main = 3) WHERE main = 2 AND sub = 0";
  ASSERT_TRUE(session_->execute(moved).ok());
  SavedRows::List rows;
  EXPECT_NE(
      load(keys_, rows).find("revision 2 in table kv: encrypted data is corrupt or was moved"),
      std::string::npos);
  EXPECT_TRUE(rows.empty());
}

// A KMS plugin may take seconds to wrap a seed.
TEST_F(EncryptedTables, WritesGoOnWhileSeedsAreChanged) {
  sql::KeyringTable table(*file_, 1), other(*file_, 2);
  const auto name = [](std::string text) {
    return [text](crypt::Keyring& keyring) { return keyring.settled += text, absl::OkStatus(); };
  };
  int calls = 0;
  EXPECT_OK(table.update([&](crypt::Keyring& keyring) {
    if (++calls == 1) {
      EXPECT_OK(other.update(name(", theirs")));
    }
    EXPECT_TRUE(session_->append({{1, 1 + calls}, 1, "c", false}).ok());
    return name(", own")(keyring);
  }));
  EXPECT_EQ(calls, 2) << "on what the other one has stored";
  EXPECT_EQ(table.update(
                [](const crypt::Keyring& keyring) { return absl::AbortedError(keyring.settled); }),
            absl::AbortedError("any, theirs, own"));
}

// A record must not be passed over because its key came too late, or never.
TEST(EncryptedLog, AProcessThatCannotOpenABatchStops) {
  Machine machine;
  std::unique_ptr<sql::Database> file = machine.open(TempFolders::make("sql") + "/k.sqlite");
  auto session = file->connect({}).value();
  ASSERT_OK(sql::prepare_schema(*session, *machine.random));
  std::string plain, envelope;
  sql::append_command("c", plain);
  const std::shared_ptr<const crypt::Keys> others = keys_of("");
  others->encrypt(others->seed_for(""), {crypt::DataContext::Kind::kBatch, 1, 2}, plain, envelope);
  const std::string sealed = sql::encrypted_commands(envelope);
  ASSERT_TRUE(session->append({{1, 1}, 1, plain, false}).ok());
  ASSERT_TRUE(session->append({{1, 2}, 1, sealed, false}).ok());
  session.reset();
  Process process(machine, std::move(file));
  (void)process.log->start(process.recorder);
  EXPECT_TRUE(process.fatal.starts_with("cannot read log batch 2: ")) << process.fatal;
  EXPECT_NE(process.fatal.find("which this store does not have"), std::string::npos);
  process.log->stop();
  ASSERT_FALSE(process.recorder.recorded().history.empty());
  EXPECT_EQ(process.recorder.recorded().history.front(), "c");
  EXPECT_EQ(process.recorder.recorded().next, 2u) << "nothing behind the batch";
}

}  // namespace
}  // namespace keelson::tests
