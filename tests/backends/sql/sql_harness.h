// What the tests of the SQL log share: a database file, a process on it, and what it was told.
#pragma once

#include <gtest/gtest.h>

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "backends/sql/sql_log.h"
#include "tests/support/eventually.h"
#include "tests/support/machine.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {

// What a log has passed to its listener.
struct Recorded {
  uint64_t next = 1;
  std::vector<std::string> history;
  std::map<backends::ProposalId, int> outcomes;
  std::vector<backends::ProposalId> refused;
  backends::Leadership leadership;
  int leadership_reports = 0, installed = 0, backward = 0;
};

// Keeps what the log hands out.
class Recorder final : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry> entries) override {
    std::lock_guard lock(mutex_);
    for (const backends::LogEntry& entry : entries) {
      EXPECT_EQ(entry.index.value(), recorded_.next) << "entries come without gaps";
      ++recorded_.next;
      recorded_.history.emplace_back(entry.data);
      if (entry.proposal != 0) ++recorded_.outcomes[entry.proposal];
    }
    wake_.notify_all();
  }
  void on_failed(std::span<const backends::ProposalId> proposals,
                 backends::AppendFailure why) override {
    std::lock_guard lock(mutex_);
    for (backends::ProposalId id : proposals) {
      ++recorded_.outcomes[id];
      if (why == backends::AppendFailure::kRefused) recorded_.refused.push_back(id);
    }
    wake_.notify_all();
  }
  void on_leadership(const backends::Leadership& leadership) override {
    std::lock_guard lock(mutex_);
    recorded_.leadership = leadership;
    ++recorded_.leadership_reports;
    wake_.notify_all();
  }
  void on_install(backends::CheckpointReader& source, bool went_back) override {
    source.rows(backends::Bucket::kMeta, [](std::string_view, std::string_view) { return true; });
    if (!source.failure().ok()) return;
    std::lock_guard lock(mutex_);
    ++(went_back ? recorded_.backward : recorded_.installed);
    recorded_.next = source.index().value() + 1;
    recorded_.history.clear();
  }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override { return nullptr; }

  template <class Condition>
  bool wait(Condition condition) {
    return wait_for(std::chrono::seconds(20), condition);
  }
  template <class Condition>
  bool wait_for(base::Duration at_most, Condition condition) {
    std::unique_lock lock(mutex_);
    return wake_.wait_for(lock, at_most, [&] { return condition(std::as_const(recorded_)); });
  }
  // A copy, because the log's threads may still be writing.
  Recorded recorded() {
    std::lock_guard lock(mutex_);
    return recorded_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  Recorded recorded_;
};

// One process: a log and its listener.
struct Process {
  explicit Process(Machine& machine, std::unique_ptr<sql::Database> database,
                   sql::SqlOptions options = {}, std::optional<values::SpillOptions> spill = {}) {
    options.poll = std::chrono::milliseconds(5);
    options.fatal = [this](const std::string& why) { fatal = why; };
    std::unique_ptr<values::SpillWriter> writer;
    if (spill) {
      writer = std::make_unique<values::SpillWriter>(
          *spill, values::SpillParts{*machine.files, machine.clock, machine.logger, metrics});
      options.max_unapplied_bytes = 1;
    }
    log = sql::make_sql_log(
        std::move(options), std::move(database),
        sql::SqlRuntime{*machine.files, machine.digests, machine.clock, machine.threads,
                        *machine.random, machine.logger, metrics},
        std::move(writer));
  }
  void propose(backends::ProposalId id, std::string data) {
    std::vector<backends::Proposal> one;
    one.push_back({id, std::move(data)});
    log->append(std::move(one));
  }

  base::Registry metrics;
  Recorder recorder;
  std::string fatal;
  std::unique_ptr<backends::Log> log;
};

}  // namespace keelson::tests
