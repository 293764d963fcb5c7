// Whole servers, without their sockets, that share an SQLite file as they would share a PostgreSQL.
#pragma once

#include <future>
#include <memory>
#include <string>
#include <utility>

#include "api/base/status.h"
#include "api/proto/rpc.pb.h"
#include "backends/state/store/make_store.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/backends/sql/sql_harness.h"

namespace keelson::tests {

// The tables that the servers share, and a connection beside them.
struct SharedFile {
  explicit SharedFile(Machine& machine)
      : file(machine.open(TempFolders::make("sql") + "/k.sqlite")) {}

  void run(const std::string& statement) {
    auto session = file->connect({}).value();
    const absl::Status error = session->execute(statement);
    ASSERT_TRUE(error.ok()) << error.message();
  }
  int64_t number(const std::string& query) {
    int64_t out = -1;
    auto session = file->connect({}).value();
    const absl::Status error =
        session->execute(query, {}, [&](const sql::Row& row) { out = row.integer(0); });
    EXPECT_TRUE(error.ok()) << error.message();
    return out;
  }
  int64_t batches() { return number("SELECT count(*) FROM log"); }
  // Behind the checkpoint tables.
  int64_t unsaved() { return number("SELECT h.seq - c.applied_seq FROM log_head h, checkpoint c"); }

  std::unique_ptr<sqlite::SqliteDatabase> file;
  std::string data_dirs;  // if set, servers keep their position files below it
};

// A log and a store on it. Steps of the checkpoint tables come kStepAge apart: after that time what
// was written right behind one is cut to the last row, since a heartbeat comes every second.
struct Server {
  static constexpr base::Duration kStepAge = std::chrono::milliseconds(1500);

  Server(Machine& machine, SharedFile& shared, const std::string& name,
         store::StoreOptions with = {}, std::optional<values::SpillOptions> spill = {}) {
    sql::SqlOptions options;
    options.name = name;
    if (!shared.data_dirs.empty()) options.data_dir = shared.data_dirs + "/" + name;
    options.client_urls = {"http://" + name};
    options.checkpoint_interval = kStepAge;
    options.witness_timeout = std::chrono::seconds(3);
    process =
        std::make_unique<Process>(machine, std::make_unique<FlakyDatabase>(*shared.file, faults, 1),
                                  std::move(options), std::move(spill));
    with.fatal = [](const std::string& sentence) { ADD_FAILURE() << sentence; };
    running = store::make_store(std::move(with), {*process->log, machine.clock, machine.threads,
                                                  machine.logger, process->metrics});
  }
  ~Server() { running->stop(); }

  absl::Status start() {
    KEELSON_RETURN_IF_ERROR(running->start());
    if (running->wait_ready(std::chrono::seconds(10))) return absl::OkStatus();
    return absl::DeadlineExceededError("the store did not become ready");
  }
  model::Error put(const std::string& key) { return put(key, key); }
  model::Error put(const std::string& key, const std::string& value) {
    model::Command command;
    command.storage = std::make_unique<std::string>(key + value);
    model::PutRequest put;
    put.key = std::string_view(*command.storage).substr(0, key.size());
    put.value = std::string_view(*command.storage).substr(key.size());
    command.body = put;
    return propose(std::move(command));
  }
  model::Error delete_key(const std::string& key) {
    model::DeleteRangeRequest request;
    request.key = key;
    model::Command command;
    command.body = request;
    return propose(std::move(command));
  }
  model::Error propose(model::Command command) {
    std::promise<model::Error> answer;
    running->store().propose(std::move(command),
                             [&](model::Reply reply) { answer.set_value(reply.error); });
    return answer.get_future().get();
  }
  // "" if the key is missing or the read fails.
  std::string get(const std::string& key) {
    model::RangeRequest request;
    request.key = key;
    std::promise<model::Reply> answer;
    running->store().range(request, [&](model::Reply reply) { answer.set_value(reply); });
    etcdserverpb::RangeResponse response;
    const bool parsed = response.ParseFromString(answer.get_future().get().body);
    return parsed && response.kvs_size() == 1 ? response.kvs(0).value() : "";
  }
  // How many keys there are; -1 if the read fails.
  int64_t keys(bool serializable) {
    model::RangeRequest request;
    request.key = request.range_end = std::string_view("\0", 1);
    request.serializable = serializable;
    request.count_only = true;
    std::promise<model::Reply> answer;
    running->store().range(request, [&](model::Reply reply) { answer.set_value(reply); });
    const model::Reply reply = answer.get_future().get();
    etcdserverpb::RangeResponse response;
    if (reply.error != model::Error::kNone || !response.ParseFromString(reply.body)) return -1;
    return response.count();
  }

  Faults faults;
  std::unique_ptr<Process> process;
  std::unique_ptr<store::RunningStore> running;
};

}  // namespace keelson::tests
