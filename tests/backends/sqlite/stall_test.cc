// While reads from the disk were slow, writes stalled and the log named no cause: a checkpoint read
// the tables and evicted values under the write lock, and commits copied the WAL.
#include <gmock/gmock.h>

#include <filesystem>
#include <future>

#include "api/model/key_value.h"
#include "backends/sql/driver/forwarding.h"
#include "backends/sql/tables/kv_table.h"
#include "backends/sql/tables/schema.h"
#include "tests/support/eventually.h"
#include "tests/support/machine.h"
#include "tests/support/manual_clock.h"
#include "tests/support/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Its threads begin their work when it is opened.
class GatedThreads final : public base::Threads {
 public:
  std::unique_ptr<base::Thread> start(std::string name, std::function<void()> body) override {
    return real_.start(std::move(name), [opened = opened_, body = std::move(body)] {
      opened.wait();
      body();
    });
  }
  void open() { gate_.set_value(); }

 private:
  os::SystemThreads real_;
  std::promise<void> gate_;
  std::shared_future<void> opened_ = gate_.get_future().share();
};

class Stall : public testing::Test {
 protected:
  Stall() { EXPECT_OK(sql::prepare_schema(*file_->connect({}).value(), *machine_.random)); }

  bool writable() {
    sqlite::WriterLock own;
    auto other = sqlite::SqliteSession::open(path_, {own, machine_.digests}, {{}, 0}).value();
    return other->execute("UPDATE log_head SET seq = seq").ok();
  }

  Machine machine_;
  ManualClock clock_;
  const std::string path_ = TempFolders::make("sqlite") + "/k.sqlite";
  std::unique_ptr<sqlite::SqliteDatabase> file_ = machine_.open(path_);
};

TEST_F(Stall, ATransactionBlocksWritesOnlyFromItsFirstWrite) {
  auto session = file_->connect({}).value();
  ASSERT_OK(session->begin(sql::Isolation::kReadCommitted));
  ASSERT_OK(session->lock(true).status());
  ASSERT_OK(session->execute("SELECT * FROM kv"));
  ASSERT_TRUE(writable());
  ASSERT_OK(file_->connect({}).value()->append({.id = {1, 1}, .commands = ""}).status());
  ASSERT_OK(session->execute("DELETE FROM log"));
  EXPECT_FALSE(writable());
  session->rollback();
  EXPECT_TRUE(writable());
  EXPECT_EQ(session->query_integer("SELECT count(*) FROM log").value(), 1);
}

TEST_F(Stall, ACheckpointReadsValuesWithoutTheWriteLock) {
  auto session = file_->connect({}).value();
  ASSERT_OK(session->begin(sql::Isolation::kReadCommitted));
  sql::TransactionChain chain(*session, {.max_bytes = 1 << 20});
  const std::string value(100'000, 'v');
  std::string row;
  model::KeyValue kv;
  kv.value = value;
  model::encode(kv, row);
  ASSERT_OK(sql::insert_key_rows(*session, chain, {}, [&](const backends::RowVisitor& visit) {
    std::string revision = std::string(8, '\0') + "_" + std::string(8, '\0');
    for (revision[7] = 1; revision[7] <= 40; ++revision[7]) {
      EXPECT_TRUE(writable());
      ASSERT_TRUE(visit(revision, row));
    }
  }));
  ASSERT_OK(session->commit());
  EXPECT_EQ(session->query_integer("SELECT count(*) FROM kv").value(), 40);
}

// Each statement of a compaction read the whole table.
TEST_F(Stall, DeletedRowsAreFoundByTheirKey) {
  struct Explaining final : sql::ForwardingSession {
    using ForwardingSession::ForwardingSession;
    absl::StatusOr<int64_t> run(std::string_view text, sql::Params params, sql::RowFn) override {
      return inner_->run("EXPLAIN QUERY PLAN " + std::string(text), params,
                         [&](const sql::Row& row) { plan += row.text(3); });
    }
    std::string plan;
  } session(file_->dialect(), file_->connect({}).value());
  const sql::RowRevision rows[] = {{2, 0}, {5, 1}, {9, 0}};
  ASSERT_OK(sql::delete_key_rows(session, rows));
  EXPECT_THAT(session.plan, testing::ContainsRegex("SEARCH (TABLE )?kv"));
}

// At 20 ms for each read, one step of a defragmentation held up writes for a minute.
TEST_F(Stall, FreePagesAreReleasedInShortSteps) {
  struct SlowDisk final : base::Clock {
    base::MonotonicTime now() const override { return {milliseconds(20) * ++reads}; }
    base::WallTime wall() const override { return {}; }
    mutable int reads = 0;
  } clock;
  sqlite::WriterLock writer;
  writer.report_stalls(clock, machine_.logger);
  auto session = sqlite::SqliteSession::open(path_, {writer, machine_.digests}, {}).value();
  ASSERT_OK(session->append({.id = {1, 1}, .commands = std::string(2'000'000, 'c')}).status());
  ASSERT_OK(session->execute("DELETE FROM log"));
  const auto free_pages = [&] { return session->query_integer("PRAGMA freelist_count").value(); };
  const int64_t before = free_pages();
  EXPECT_TRUE(session->release_space(true).value());
  EXPECT_THAT(before - free_pages(), testing::AllOf(testing::Gt(0), testing::Lt(50)));
  while (session->release_space(true).value()) {
  }
  EXPECT_EQ(free_pages(), 0);
}

TEST_F(Stall, ACommitLeavesTheWalToAnotherThread) {
  constexpr uintmax_t kBytes = 8'000'000;
  GatedThreads threads;
  file_->serve(*machine_.files, clock_, threads, machine_.logger);
  auto session = file_->connect({}).value();
  EXPECT_OK(session->append({.id = {1, 1}, .commands = std::string(kBytes, 'c')}).status());
  EXPECT_LT(std::filesystem::file_size(path_), kBytes);
  threads.open();
  EXPECT_TRUE(eventually([&] { return std::filesystem::file_size(path_) > kBytes; }));
}

TEST_F(Stall, WritesWaitOnlyForABriefCopyOfTheWalOrAtItsLimit) {
  sqlite::WriterLock writer;
  sqlite::WalCheckpointer wal(writer, clock_, machine_.threads, [] {});
  const auto blocks_writes = [&](base::Duration took, int64_t added) {
    wal.set_pages(wal.pages() + 1000);
    bool blocked = false;
    EXPECT_OK(wal.run([&](bool locked) {
      blocked = locked;
      if (locked) return absl::OkStatus();
      const std::scoped_lock commit(writer);
      wal.set_pages(wal.pages() + added);
      clock_.advance(took);
      return absl::OkStatus();
    }));
    return blocked;
  };
  EXPECT_TRUE(blocks_writes(milliseconds(20), 1000));
  EXPECT_TRUE(blocks_writes(seconds(20), 10));
  EXPECT_FALSE(blocks_writes(seconds(20), 1000));
  EXPECT_TRUE(blocks_writes(seconds(20), 20'000));
}

// SQLite ignores the errors of its own checkpoints.
TEST_F(Stall, NothingIsWrittenAfterACopyOfTheWalHasFailed) {
  sqlite::WriterLock writer;
  sqlite::WalCheckpointer wal(writer, clock_, machine_.threads, [] {});
  auto session = sqlite::SqliteSession::open(
                     path_, {.writer = writer, .digests = machine_.digests, .wal = &wal}, {})
                     .value();
  const auto write_after = [&](absl::StatusCode code) {
    EXPECT_EQ(wal.run([&](bool) { return sql::error(code, "failed"); }).code(), code);
    return session->execute("DELETE FROM log").code();
  };
  EXPECT_EQ(write_after(sql::kNoWrites), absl::StatusCode::kOk);
  EXPECT_EQ(write_after(sql::kConnectionLost), sql::kConnectionLost);
  EXPECT_EQ(session->clean_up().code(), sql::kConnectionLost);
}

TEST_F(Stall, IsLoggedWhileItLastsAndAfterwards) {
  sqlite::WriterLock writer;
  writer.report_stalls(clock_, machine_.logger);
  writer.lock("brief");
  clock_.advance(milliseconds(900));
  writer.unlock();
  EXPECT_THAT(machine_.logger.messages(), testing::IsEmpty());
  writer.lock("slow");
  clock_.advance(seconds(1));
  writer.unlock();
  EXPECT_THAT(machine_.logger.messages(),
              testing::ElementsAre(testing::HasSubstr("holds up writes")));

  writer.lock("hung");
  clock_.advance(seconds(1));
  const auto waiter = machine_.threads.start("waiter", [&] { std::scoped_lock turn(writer); });
  EXPECT_TRUE(eventually([&] { return machine_.logger.messages().size() == 2; }));
  writer.unlock();
}

}  // namespace
}  // namespace keelson::tests
