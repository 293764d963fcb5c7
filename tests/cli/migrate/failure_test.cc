// What goes wrong: every refusal has its sentence, and nothing half written is taken for a store.
#include <mutex>
#include <set>

#include "backends/native/native_log.h"
#include "backends/native/startup/unfinished.h"
#include "backends/sqlite/sqlite_session.h"
#include "tests/cli/migrate/migrate_harness.h"
#include "tests/support/seed.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

class Nobody final : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry>) override {}
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}
  void on_install(backends::CheckpointReader&, bool) override {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override { return nullptr; }
};

class Failures : public testing::Test {
 protected:
  void SetUp() override {
    life_.steps(400);
    save_snapshot(shop_, life_.driver.engine, "a");
    wanted_ = of_engine(shop_, life_.driver.engine);
  }
  std::string full(const std::string& name) const { return shop_.path(name); }
  void overwrite(const std::string& name, uint64_t at, const std::string& bytes) {
    const std::unique_ptr<base::File> file =
        shop_.files->open(full(name), base::OpenMode::kReadWrite, 0).value();
    ASSERT_TRUE(file->write_at(at, bytes).ok());
  }
  // The snapshot `a`, safe on another disk.
  void save_on(base::FileSystem& disk, const std::string& path) {
    std::unique_ptr<base::File> from, to;
    std::string bytes;
    from = shop_.files->open(full("a"), base::OpenMode::kRead, 0).value();
    ASSERT_TRUE(from->read_at(0, size_of("a"), bytes).ok());
    to = disk.open(path, base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(to->write_at(0, bytes).ok() && to->sync_all().ok() && disk.sync_dir("/").ok());
  }
  std::string migrate_on(base::FileSystem& disk, const std::string& from, const std::string& to,
                         migrate::Report& report) {
    migrate::Options options;
    EXPECT_OK(places::parse(from, options.from));
    EXPECT_OK(places::parse(to, options.to));
    options.member = {"m1", {"http://localhost:2380"}, "t"};
    return error_message(migrate::migrate(options, shop_.parts(disk), {}, report));
  }
  uint64_t size_of(const std::string& name) {
    const std::unique_ptr<base::File> file =
        shop_.files->open(full(name), base::OpenMode::kRead, 0).value();
    uint64_t size = file->size().value();
    return size;
  }

  Workshop shop_;
  StoreLife life_{run_seed()};
  migrate::Fingerprint wanted_;
};

TEST_F(Failures, SourcesThatAreNotThere) {
  EXPECT_EQ(shop_.migrate("snapshot:x", "snapshot:y"), full("x") + " does not exist");
  EXPECT_EQ(shop_.migrate("sqlite:x", "snapshot:y"), full("x") + " does not exist");
  EXPECT_EQ(shop_.migrate("kine-sqlite:x", "snapshot:y"), full("x") + " does not exist");
  EXPECT_EQ(shop_.migrate("native:x", "snapshot:y"), "there is no data directory at " + full("x"));
  EXPECT_EQ(shop_.migrate("snapshot:a", "snapshot:a"), "--from and --to are the same");
  for (const char* name : {"x", "y", "y.part"}) EXPECT_FALSE(shop_.files->exists(full(name)));
}

TEST_F(Failures, SourcesOfAnotherKind) {
  EXPECT_EQ(shop_.migrate("sqlite:a", "snapshot:y"), "cannot connect to sqlite:" + full("a") +
                                                         ": cannot open the database " + full("a") +
                                                         ": file is not a database");
  ASSERT_EQ(shop_.migrate("snapshot:a", "kine-sqlite:k"), "");
  EXPECT_EQ(shop_.migrate("sqlite:k", "snapshot:y"),
            "sqlite:" + full("k") + " has no Keelson tables");
  ASSERT_EQ(shop_.migrate("snapshot:a", "sqlite:s"), "");
  EXPECT_EQ(shop_.migrate("kine-sqlite:s", "snapshot:y"),
            "kine-sqlite:" + full("s") + ": table kine does not exist");
}

TEST_F(Failures, DestinationsThatHoldData) {
  ASSERT_EQ(shop_.migrate("snapshot:a", "sqlite:s"), "");
  ASSERT_EQ(shop_.migrate("snapshot:a", "native:n"), "");
  EXPECT_EQ(shop_.migrate("snapshot:a", "sqlite:s"),
            "sqlite:" + full("s") + " already contains data; the destination must be empty");
  EXPECT_EQ(shop_.migrate("sqlite:s", "snapshot:a"), full("a") + " already exists");
  EXPECT_EQ(shop_.migrate("snapshot:a", "native:n"),
            full("n") + " is not empty: it contains member");
  EXPECT_EQ(look_at(shop_, "sqlite:s"), wanted_) << "it stays what it was";
  ASSERT_TRUE(shop_.files->make_dir(full("empty"), 0700).ok());
  EXPECT_EQ(shop_.migrate("snapshot:a", "native:empty"), "");
}

TEST_F(Failures, StoresInUse) {
  ASSERT_EQ(shop_.migrate("snapshot:a", "sqlite:s"), "");
  ASSERT_EQ(shop_.migrate("snapshot:a", "native:n"), "");
  {
    auto held = shop_.open(full("s"));
    EXPECT_EQ(shop_.migrate("sqlite:s", "snapshot:y"),
              "the database " + full("s") + " is in use by another process");
    native::NativeOptions options;
    options.data_dir = full("n");
    options.keep_database_current = false;  // the listener has no state to save
    native::NativeLog log(std::move(options), {*shop_.files, shop_.digests, shop_.clock,
                                               shop_.threads, shop_.logger, shop_.metrics});
    Nobody listener;
    ASSERT_OK(log.start(listener));
    EXPECT_EQ(shop_.migrate("native:n", "snapshot:y"),
              "data directory " + full("n") + " is in use by another process");
    log.stop();
  }
  EXPECT_EQ(shop_.migrate("native:n", "snapshot:y"), "");
}

// One reader of a snapshot kept others out, and on NFS, which locks what is opened to be read for
// readers only, there was none.
TEST_F(Failures, ASnapshotHasManyReaders) {
  std::unique_ptr<base::File> other =
      shop_.files->open(full("a"), base::OpenMode::kRead, 0).value();
  ASSERT_TRUE(other->lock(base::LockKind::kSharedFlock).ok());
  EXPECT_EQ(shop_.migrate("snapshot:a", "snapshot:x"), "");
  other.reset();
  other = shop_.files->open(full("a"), base::OpenMode::kReadWrite, 0).value();
  ASSERT_TRUE(other->lock(base::LockKind::kFlock).ok());
  EXPECT_EQ(shop_.migrate("snapshot:a", "snapshot:y"), full("a") + " is in use by another process");
}

TEST_F(Failures, DamagedSnapshots) {
  const uint64_t size = size_of("a");
  for (uint64_t at : {uint64_t{5000}, size / 2, size - 3}) {
    std::string byte;
    const std::unique_ptr<base::File> file =
        shop_.files->open(full("a"), base::OpenMode::kReadWrite, 0).value();
    ASSERT_TRUE(file->read_at(at, 1, byte).ok());
    overwrite("a", at, std::string(1, static_cast<char>(byte[0] ^ 1)));
    EXPECT_EQ(shop_.migrate("snapshot:a", "sqlite:s"),
              full("a") + " is corrupt: SHA-256 checksum mismatch");
    overwrite("a", at, byte);
  }
  EXPECT_FALSE(shop_.files->exists(full("s")))
      << "nothing is begun for a source that cannot be read";
  const std::unique_ptr<base::File> file =
      shop_.files->open(full("a"), base::OpenMode::kReadWrite, 0).value();
  ASSERT_TRUE(file->truncate(size - 32).ok());
  EXPECT_EQ(
      shop_.migrate("snapshot:a", "sqlite:s"),
      full("a") + " has no snapshot checksum; for a copied database file, pass --skip-hash-check");
  migrate::Options options;
  options.skip_hash_check = true;
  EXPECT_EQ(shop_.migrate("snapshot:a", "sqlite:s", options), "");
  EXPECT_EQ(shop_.report.destination, wanted_);
}

// Every row of the log, and where it ends, is held against the chain of hashes.
TEST_F(Failures, DamagedTables) {
  const char* const damages[] = {"UPDATE log SET commands = commands || x'00' WHERE seq = 3",
                                 "DELETE FROM log WHERE seq = 3",
                                 "DELETE FROM log WHERE seq = (SELECT max(seq) FROM log)",
                                 "UPDATE log SET first_index = first_index + 1 WHERE seq = 4",
                                 "UPDATE log_head SET hash = x'00'"};
  for (const char* damage : damages) {
    {
      SqliteKeeper keeper(shop_, "t");
      keeper.keep(life_, 50, false);
      ASSERT_TRUE(keeper.session().execute(damage).ok());
    }
    const std::string wrong = shop_.migrate("sqlite:t", "snapshot:y");
    EXPECT_TRUE(wrong.starts_with("sqlite:" + full("t") + " is corrupt: ")) << damage << wrong;
    ASSERT_TRUE(shop_.files->remove(full("t")).ok());
  }
  {
    SqliteKeeper keeper(shop_, "t");
    keeper.keep(life_, 50, false);
    ASSERT_TRUE(keeper.session().execute("UPDATE schema_version SET version = 99").ok());
  }
  const std::string wrong = shop_.migrate("sqlite:t", "snapshot:y");
  EXPECT_NE(wrong.find("has schema version 99, but this release migrates only versions "),
            std::string::npos)
      << wrong;
}

// Half a dump was moved as if it were the whole, and compared equal to itself.
TEST_F(Failures, TablesThatLackWhatTheCheckpointSays) {
  for (const std::string table : {"etcd_rows", "checkpoint"}) {
    {
      SqliteKeeper keeper(shop_, "t");
      keeper.keep(life_, 50, true);
      ASSERT_TRUE(keeper.session().execute("DELETE FROM " + table).ok());
    }
    const std::string wrong = shop_.migrate("sqlite:t", "snapshot:y");
    EXPECT_NE(wrong.find("the database is incomplete"), std::string::npos) << wrong;
    ASSERT_TRUE(shop_.files->remove(full("t")).ok());
  }
}

// One that a supervisor had started again while the tables were read was not noticed: what it was
// told from then on was left behind, and the migration had ended well.
TEST_F(Failures, AServerThatStartsMeanwhileIsNoticed) {
  ASSERT_EQ(shop_.migrate("snapshot:a", "sqlite:s"), "");
  sqlite::WriterLock writer;
  auto session = sqlite::SqliteSession::open(full("s"), {writer, shop_.digests}, {}).value();
  migrate::Options options;
  options.from = shop_.at("sqlite:s");
  options.to = shop_.at("snapshot:y");
  bool started = false;
  const absl::Status status = migrate::migrate(
      options, shop_.parts(),
      [&](const migrate::Progress&) {
        if (std::exchange(started, true)) return;
        const absl::Status error = session->execute(
            "INSERT INTO instances (id, name, peer_urls, client_urls, level, seq, heartbeat) "
            "VALUES (1, 'again', '', '', 0, 0, 9000000000000000)");
        EXPECT_TRUE(error.ok()) << error.message();
      },
      shop_.report);
  EXPECT_EQ(error_message(status), "stop the servers on sqlite:" + full("s") +
                                       " first: again; if they were killed, or this is a copy of "
                                       "their database, wait 10 s and retry");
  EXPECT_FALSE(shop_.files->exists(full("y")));
}

// The machine loses power at each operation in turn: what is there afterwards is no store, or all
// of it, and the same command does it all.
TEST_F(Failures, AnyOperationOfTheDiskMayBeTheLast) {
  for (const std::string to : {"snapshot:/new/d", "native:/new/d"}) {
    SCOPED_TRACE(to);
    SimDisk disk(run_seed());
    save_on(disk, "/a");
    ASSERT_TRUE(disk.make_dir("/new", 0700).ok() && disk.sync_dir("/").ok());
    std::string wrong = "not begun";
    int failed = 0;
    for (uint64_t n = 1; !wrong.empty(); n += 1 + n / 16) {
      disk.die_after(n);
      migrate::Report report;
      wrong = migrate_on(disk, "snapshot:/a", to, report);
      if (wrong.empty()) break;
      ++failed;
      disk.crash();
      if (!disk.exists(to == "native:/new/d" ? "/new/d/member" : "/new/d")) continue;
      EXPECT_EQ(migrate_on(disk, to, "snapshot:/look-" + std::to_string(n), report), "");
      EXPECT_EQ(report.source, wanted_) << "its last step had happened";
      wrong = "";
    }
    EXPECT_GE(failed, 4);
    migrate::Report report;
    disk.crash();
    EXPECT_EQ(migrate_on(disk, to, "snapshot:/look", report), "");
    EXPECT_EQ(report.source, wanted_);
  }
}

// What a killed run leaves of tables: no server begins on them, and the same command goes on. The
// mark once came in a commit of its own, and a kill between the two left an empty store.
TEST_F(Failures, TablesThatAreHalfMadeAreNoStore) {
  {
    auto file = shop_.open(full("s"));
    auto session = file->connect({}).value();
    ASSERT_OK(sql::prepare_schema(*session, *shop_.random, sql::kBeingFilled));
    EXPECT_EQ(error_message(sql::prepare_schema(*session, *shop_.random)),
              "a migration into this database was not finished: wait for `keelson migrate` or "
              "`keelson restore`, or run it again");
  }
  EXPECT_EQ(shop_.migrate("sqlite:s", "snapshot:y"),
            "a migration into sqlite:" + full("s") + " was not finished: it contains no data");
  EXPECT_EQ(shop_.migrate("snapshot:a", "sqlite:s"), "");
  EXPECT_EQ(look_at(shop_, "sqlite:s"), wanted_);
  auto file = shop_.open(full("s"));
  auto session = file->connect({}).value();
  EXPECT_OK(sql::prepare_schema(*session, *shop_.random));
}

TEST_F(Failures, ARefusalLeavesNoTables) {
  overwrite("a", 9000, "damage");
  EXPECT_NE(shop_.migrate("snapshot:a", "sqlite:s"), "");
  engine::Driver driver;
  std::string value(50, 'v');
  for (int i = 0; i < 2000; ++i) driver.put(std::to_string(i), value);
  save_snapshot(shop_, driver.engine, "b");
  migrate::Options options;
  options.max_bytes = 20'000;
  EXPECT_NE(shop_.migrate("snapshot:b", "sqlite:s", options), "");
  EXPECT_EQ(shop_.migrate("sqlite:s", "snapshot:y"), full("s") + " does not exist");
}

TEST_F(Failures, AnErrorBeforeWritingLeavesNothing) {
  for (const char* to : {"native:d/e/n", "sqlite:d/e/s", "kine-sqlite:k", "snapshot:y"}) {
    EXPECT_EQ(shop_.migrate("snapshot:x", to), full("x") + " does not exist");
  }
  std::vector<std::string> names = shop_.files->list(shop_.folder).value();
  std::erase_if(names,
                [](const auto& n) { return n.starts_with("look-") || n.starts_with("engine-"); });
  EXPECT_EQ(names, std::vector<std::string>{"a"});
}

// The second command used to truncate or remove the first one's files.
TEST_F(Failures, ASecondCommandIsRefusedInEveryPhase) {
  for (const char* to : {"native:n", "sqlite:s", "snapshot:y"}) {
    migrate::Options options;
    options.from = shop_.at("snapshot:a");
    options.to = shop_.at(to);
    options.member = {"m1", {"http://localhost:2380"}, "t"};
    std::set<migrate::Phase> phases;
    const auto second_command = [&](const migrate::Progress& progress) {
      if (!phases.insert(progress.phase).second) return;
      EXPECT_NE(shop_.migrate("snapshot:a", to).find("another"), std::string::npos) << to;
    };
    migrate::Report report;
    EXPECT_OK(migrate::migrate(options, shop_.parts(), second_command, report));
    EXPECT_EQ(phases.size(), 3u) << to;
    EXPECT_EQ(look_at(shop_, to), wanted_) << to;
  }
}

// Whatever a power failure leaves in the data directory, the server must not take it for a new one.
TEST_F(Failures, AnUnfinishedDataDirectoryIsRefusedUntilItIsComplete) {
  SimDisk disk(run_seed());
  save_on(disk, "/a");
  int refused = 0;
  migrate::Report report;
  // These cover the claim. Later operations preallocate the WAL, which is slow to simulate.
  for (uint64_t n = 1; n <= 14; ++n) {
    disk.die_after(n);
    migrate_on(disk, "snapshot:/a", "native:/d", report);
    disk.crash();
    const bool marked = !native::refuse_unfinished("/d", disk).ok();
    std::vector<std::string> names;
    if (disk.exists("/d")) {
      names = disk.list("/d").value();
    }
    ASSERT_EQ(marked, !names.empty()) << n;
    ASSERT_TRUE(marked || refused == 0) << "a repeated command lost the marker at " << n;
    refused += marked;
  }
  EXPECT_GE(refused, 4);
  EXPECT_EQ(migrate_on(disk, "snapshot:/a", "native:/d", report), "");
  EXPECT_OK(native::refuse_unfinished("/d", disk));
}

TEST_F(Failures, AStateThatDoesNotFitIsRefused) {
  migrate::Options options;
  options.max_bytes = 20'000;
  const std::string wrong = shop_.migrate("snapshot:a", "sqlite:s", options);
  EXPECT_NE(wrong.find("of memory, the limit is"), std::string::npos) << wrong;
  {
    SqliteKeeper keeper(shop_, "t");
    for (int i = 0; i < 3; ++i) life_.steps(400);
    keeper.keep(life_, 50, false);
  }
  EXPECT_NE(shop_.migrate("sqlite:t", "snapshot:y", options).find("of memory, the limit is"),
            std::string::npos);
}

}  // namespace
}  // namespace keelson::tests
