// The file shrinks: little by little after a compaction, at once when somebody asks.
#include <gtest/gtest.h>

#include <filesystem>
#include <future>

#include "backends/sql/driver/forwarding.h"
#include "backends/sqlite/sqlite_session.h"
#include "backends/state/store/make_store.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

constexpr int64_t kMiB = 1 << 20;

int64_t size_of(const std::string& path) {
  return static_cast<int64_t>(std::filesystem::file_size(path));
}

class Space : public testing::Test {
 protected:
  void run(sql::Session& session, const std::string& statement) {
    const absl::Status error = session.execute(statement);
    ASSERT_TRUE(error.ok()) << error.message();
  }
  // So many MiB that come and go, and a row that stays behind them.
  void fill_and_empty(sql::Session& session, int count) {
    run(session, "CREATE TABLE t (n INTEGER PRIMARY KEY, value BLOB)");
    for (int i = 0; i < count; ++i)
      run(session, "INSERT INTO t (value) VALUES (zeroblob(1048576))");
    run(session, "INSERT INTO t (value) VALUES ('kept')");
    run(session, "DELETE FROM t WHERE value <> 'kept'");
    run(session, "PRAGMA wal_checkpoint(PASSIVE)");
    EXPECT_GT(size_of(path_), count * kMiB);
  }
  // How many portions it took.
  int give_back(sql::Session& session, bool all) {
    int portions = 0;
    for (bool more = true; more; ++portions) {
      more = session.release_space(all).value();
    }
    return portions;
  }
  void expect_whole(sql::Session& session) {
    std::string found, kept;
    const auto read = [](std::string& to) {
      return [&to](const sql::Row& row) { to = row.text(0); };
    };
    ASSERT_TRUE(session.execute("PRAGMA integrity_check", {}, read(found)).ok());
    ASSERT_TRUE(session.execute("SELECT value FROM t", {}, read(kept)).ok());
    EXPECT_EQ(found, "ok");
    EXPECT_EQ(kept, "kept");
  }

  Machine machine_;
  const std::string path_ = TempFolders::make("sqlite") + "/k.sqlite";
};

TEST_F(Space, ComesBackInPortions) {
  auto file = machine_.open(path_);
  auto session = file->connect({}).value();
  fill_and_empty(*session, 50);
  EXPECT_GT(give_back(*session, false), 5);
  EXPECT_LT(size_of(path_), 25 * kMiB) << "some is left for what is written next";
  EXPECT_GT(size_of(path_), 10 * kMiB);
  EXPECT_EQ(give_back(*session, false), 1) << "and stays";
  EXPECT_GT(give_back(*session, true), 2);
  EXPECT_LT(size_of(path_), kMiB);
  expect_whole(*session);
}

// A key rotation beside a backup tool waited for its read transaction with the write lock held.
TEST_F(Space, AReaderPostponesTheTruncationOfTheWal) {
  auto file = machine_.open(path_);
  std::unique_ptr<sql::Session> session, reader;
  session = file->connect({}).value();
  reader = file->connect({}).value();
  run(*session, "CREATE TABLE t (value BLOB)");
  ASSERT_TRUE(reader->begin(sql::Isolation::kSnapshot).ok());
  run(*reader, "SELECT * FROM t");
  EXPECT_TRUE(session->truncate_wal().value());
  run(*session, "INSERT INTO t VALUES ('kept')");
  reader->rollback();
  EXPECT_FALSE(session->truncate_wal().value());
  EXPECT_EQ(size_of(path_ + "-wal"), 0);
  expect_whole(*session);
}

// A dump that sqlite3 has read back makes such a file.
TEST_F(Space, AFileWithoutAutoVacuumIsWrittenAnewOnce) {
  std::unique_ptr<sql::Session> session, other;
  auto file = machine_.open(path_);
  {
    sqlite::WriterLock writer;
    constexpr std::string_view kNone[] = {"PRAGMA auto_vacuum = NONE", "PRAGMA journal_mode = WAL"};
    session = sqlite::SqliteSession::open(path_, {writer, machine_.digests}, {.statements = kNone})
                  .value();
    fill_and_empty(*session, 30);
    session.reset();
  }
  session = file->connect({}).value();
  other = file->connect({}).value();
  run(*other, "INSERT INTO t (value) VALUES ('gone')");
  EXPECT_EQ(give_back(*session, false), 1);
  EXPECT_GT(size_of(path_), 30 * kMiB) << "nobody asked";
  EXPECT_EQ(give_back(*session, true), 1);
  EXPECT_LT(size_of(path_), kMiB);
  run(*other, "DELETE FROM t WHERE value = 'gone'");
  expect_whole(*other);
  run(*other, "DROP TABLE t");
  fill_and_empty(*other, 30);
  EXPECT_GT(give_back(*session, true), 2) << "from then on as any other";
  EXPECT_LT(size_of(path_), kMiB);
  expect_whole(*session);
}

// A server without its sockets, alone on its file.
class Alone {
 public:
  Alone(Machine& machine, const std::string& path) : Alone(machine, machine.open(path)) {}
  Alone(Machine& machine, std::unique_ptr<sql::Database> database)
      : process_(machine, std::move(database)) {
    running_ = store::make_store(
        {}, {*process_.log, machine.clock, machine.threads, machine.logger, process_.metrics});
  }
  ~Alone() { running_->stop(); }

  absl::Status start() { return running_->start(); }
  template <class Request>
  model::Error ask(const Request& request) {
    model::Command command;
    command.body = request;
    std::promise<model::Error> answer;
    running_->store().propose(std::move(command),
                              [&](model::Reply reply) { answer.set_value(reply.error); });
    return answer.get_future().get();
  }
  model::Error put(std::string_view key, std::string_view value) {
    model::PutRequest request;
    request.key = key;
    request.value = value;
    return ask(request);
  }
  model::Error reclaim() {
    std::promise<model::Error> answer;
    process_.log->storage().reclaim([&](model::Error error) { answer.set_value(error); });
    return answer.get_future().get();
  }
  backends::LogStatus status() { return process_.log->status(); }
  // Why it had to end, or "".
  const std::string& fatal() const { return process_.fatal; }

 private:
  Process process_;
  std::unique_ptr<store::RunningStore> running_;
};

// The size was 0 for the first ten seconds, and a defragmentation gave nothing back.
TEST_F(Space, OfRemovedKeysIsGivenBackWhenAsked) {
  const std::string value(kMiB, 'v');
  {
    Alone server(machine_, path_);
    ASSERT_OK(server.start());
    EXPECT_GT(server.status().db_size, 0);
    for (int i = 0; i < 40; ++i) {
      ASSERT_EQ(server.put("k" + std::to_string(i % 2), value), model::Error::kNone);
    }
    ASSERT_EQ(server.reclaim(), model::Error::kNone);
    EXPECT_GT(server.status().db_size, 40 * kMiB) << "all revisions are there";
    model::CompactionRequest compaction;
    compaction.revision = 41;
    compaction.physical = true;
    ASSERT_EQ(server.ask(compaction), model::Error::kNone);
    ASSERT_TRUE(eventually([&] {
      return server.reclaim() == model::Error::kNone && server.status().db_size < 4 * kMiB;
    })) << server.status().db_size;
    EXPECT_EQ(server.status().db_size, server.status().db_size_in_use);
    EXPECT_LT(size_of(path_), 4 * kMiB);
  }
  Alone again(machine_, path_);
  ASSERT_OK(again.start());
  EXPECT_GT(again.status().db_size, 2 * kMiB);
}

// A file on a disk of 20 MiB.
class OnSmallDisk final : public sql::ForwardingDatabase {
 public:
  using ForwardingDatabase::ForwardingDatabase;
  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sql::Session> session, inner_->connect(options));
    KEELSON_RETURN_IF_ERROR(session->execute("PRAGMA max_page_count = 5120"));
    return session;
  }
};

// Nothing is lost by a disk that is full: writes and defragmentations are refused until it has
// room.
TEST_F(Space, WhereThereIsNoneWritesAreRefused) {
  auto disk = std::make_unique<OnSmallDisk>(machine_.open(path_));
  auto others = disk->connect({}).value();
  Alone server(machine_, std::move(disk));
  ASSERT_OK(server.start());
  const std::string value(kMiB, 'v');
  ASSERT_EQ(server.put("a", value), model::Error::kNone);
  run(*others, "CREATE TABLE others (value BLOB)");
  absl::Status error;
  while (error.ok()) error = others->execute("INSERT INTO others VALUES (zeroblob(100000))");
  EXPECT_EQ(error.code(), sql::kNoWrites) << error.message();
  EXPECT_EQ(server.put("b", value), model::Error::kNoLeader);
  EXPECT_EQ(server.reclaim(), model::Error::kNoSpace) << "the tables get what the log has first";
  EXPECT_NE(server.status().leader, MemberId()) << "it goes on";

  run(*others, "DROP TABLE others");
  EXPECT_EQ(server.put("b", value), model::Error::kNone);
  EXPECT_TRUE(eventually([&] { return server.reclaim() == model::Error::kNone; }));
  EXPECT_LT(server.status().db_size, 4 * kMiB);
  EXPECT_EQ(server.fatal(), "");
}

}  // namespace
}  // namespace keelson::tests
