#include "tests/backends/contract/places.h"

#include <climits>
#include <cstdlib>
#include <utility>

#include "absl/status/status.h"
#include "backends/memory/memory_log.h"
#include "backends/mysql/mysql_database.h"
#include "shim/os/posix_file.h"
#include "tests/backends/native/native_harness.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/sql_harness.h"
#include "tests/example_log/file_log.h"
#include "tests/hostile/driven_log.h"
#include "tests/support/seed.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

class MemoryPlace final : public Place {
 public:
  explicit MemoryPlace(bool commit_inline) { options_.commit_inline = commit_inline; }
  std::shared_ptr<backends::Log> open() override {
    return std::make_shared<memory::MemoryLog>(options_, threads_);
  }

 private:
  os::SystemThreads threads_;
  memory::MemoryLogOptions options_;
};

class ExamplePlace final : public Place {
 public:
  std::shared_ptr<backends::Log> open() override {
    return std::make_shared<example::FileLog>(folder_, std::vector<std::string>{"http://one:2380"},
                                              *files_, threads_, clock_);
  }

 private:
  const std::string folder_ = temp_folder("example");
  const std::unique_ptr<base::FileSystem> files_ = os::make_posix_file_system();
  os::SystemThreads threads_;
  os::SystemClock clock_;
};

class NativePlace final : public Place {
 public:
  std::shared_ptr<backends::Log> open() override {
    auto life = std::make_shared<Life>(disk_);
    return {life, &life->log()};
  }
  absl::Status open_another() override { return Life(disk_).start(); }
  // By a full disk, once the segment at hand is full.
  void refuse(bool on) override {
    disk_.set_capacity(UINT64_MAX);
    const uint64_t room = disk_.free_bytes("/").value();
    if (on) disk_.set_capacity(UINT64_MAX - room);
  }

 private:
  SimDisk disk_{1};
};

// Checkpoints are as frequent as those of the native log's harness.
sql::SqlOptions sql_options() {
  sql::SqlOptions options;
  options.name = "m1";
  options.checkpoint_bytes = 16384;
  options.append_timeout = std::chrono::minutes(5);  // so that a slow machine refuses nothing
  return options;
}

// A trigger that cannot run makes the database refuse what is appended.
void refuse_appends(const sql::Database& database, bool on) {
  auto session = database.connect({}).value();
  const absl::Status error = session->execute(
      on ? "CREATE TRIGGER refusal BEFORE INSERT ON log BEGIN SELECT * FROM nowhere; END"
         : "DROP TRIGGER refusal");
  ASSERT_TRUE(error.ok()) << error.message();
}

class SqlitePlace final : public Place {
 public:
  std::shared_ptr<backends::Log> open() override {
    auto file = machine_.open(path_);
    file_ = file.get();
    auto process = std::make_shared<Process>(machine_, std::move(file), sql_options());
    return {process, process->log.get()};
  }
  absl::Status open_another() override {
    return sqlite::SqliteDatabase::open({path_}, *machine_.files, machine_.digests).status();
  }
  void refuse(bool on) override { refuse_appends(*file_, on); }

 private:
  Machine machine_;
  const std::string path_ = TempFolders::make("contract") + "/k.sqlite";
  const sql::Database* file_ = nullptr;  // of the log that was opened last
};

class SharedPlace final : public Place {
 public:
  std::shared_ptr<backends::Log> open() override {
    auto process = std::make_shared<Process>(
        machine_, std::make_unique<FlakyDatabase>(*file_, faults_, 1), sql_options());
    return {process, process->log.get()};
  }
  void refuse(bool on) override { faults_.refused = on ? INT_MAX : 0; }
  void cut_off(bool on) override { faults_.unreachable = on; }

 private:
  std::unique_ptr<sql::Database> open_database() {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no test changes the environment.
    const char* url = std::getenv("KEELSON_CONTRACT_MYSQL");
    if (url == nullptr) return machine_.open(TempFolders::make("contract") + "/k.sqlite");
    return std::make_unique<mysql::MysqlDatabase>(
        mysql::MysqlOptions{.dsn = base::parse_mysql_dsn(url).value(),
                            .schema = "s" + std::to_string(machine_.random->next())});
  }

  Machine machine_;
  std::unique_ptr<sql::Database> file_ = open_database();
  Faults faults_;
};

class HostilePlace final : public Place {
 public:
  HostilePlace(bool leaderless, bool faults) {
    options_.seed = run_seed();
    options_.name = "m1";
    options_.leaderless = leaderless;
    options_.faults = faults;
    options_.journal = TempFolders::make("contract") + "/journal";
  }
  std::shared_ptr<backends::Log> open() override {
    return std::make_shared<DrivenLog>(options_, threads_);
  }

 private:
  os::SystemThreads threads_;
  DrivenOptions options_;
};

}  // namespace

std::unique_ptr<Place> memory_place() {
  return std::make_unique<MemoryPlace>(false);
}
std::unique_ptr<Place> inline_memory_place() {
  return std::make_unique<MemoryPlace>(true);
}
std::unique_ptr<Place> example_place() {
  return std::make_unique<ExamplePlace>();
}
std::unique_ptr<Place> native_place() {
  return std::make_unique<NativePlace>();
}
std::unique_ptr<Place> sqlite_place() {
  return std::make_unique<SqlitePlace>();
}
std::unique_ptr<Place> shared_place() {
  return std::make_unique<SharedPlace>();
}
std::unique_ptr<Place> hostile_place() {
  return std::make_unique<HostilePlace>(false, false);
}
std::unique_ptr<Place> leaderless_hostile_place() {
  return std::make_unique<HostilePlace>(true, false);
}
std::unique_ptr<Place> faulty_place() {
  return std::make_unique<HostilePlace>(false, true);
}
std::unique_ptr<Place> leaderless_faulty_place() {
  return std::make_unique<HostilePlace>(true, true);
}

}  // namespace keelson::tests
