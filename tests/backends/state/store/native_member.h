// A store on the native log and a simulated disk, without threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backends/native/native_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/local_network.h"
#include "tests/support/sim_disk.h"

namespace keelson::store {

// One process. It keeps no value in memory once that is saved.
class NativeMember {
 public:
  static constexpr const char* kDatabase = "/data/member/snap/db";

  struct Setup {
    // With a network, it is one of three members, which share a clock.
    int number = 1;
    tests::LocalNetwork* network = nullptr;
    tests::ManualClock* clock = nullptr;
    std::function<bool(base::Duration)> pass_time = nullptr;
    std::shared_ptr<base::MemoryBudget> budget = nullptr;
    bool keeps_whole_wal = false;
    int64_t min_unsaved_bytes = StoreOptions().min_unsaved_bytes;
  };

  explicit NativeMember(tests::SimDisk& disk, uint64_t slack_bytes = 256 << 10)
      : NativeMember(disk, slack_bytes, Setup()) {}
  NativeMember(tests::SimDisk& disk, uint64_t slack_bytes, const Setup& setup)
      : budget_(setup.budget),
        clock_(setup.clock != nullptr ? *setup.clock : own_clock_),
        log_(log_options(slack_bytes, setup), log_parts(disk, setup)),
        store_(make_store(store_options(setup), {log_, clock_, threads_, logger_, metrics_})) {}
  ~NativeMember() { store_->stop(); }

  absl::Status start() {
    absl::Status status = store_->start();
    if (status.ok()) settle();
    return status;
  }
  model::Store& store() { return store_->store(); }
  native::NativeLog& log() { return log_; }
  const std::string& fatal() const { return fatal_; }
  double metric(const std::string& name) {
    const std::string text = metrics_.text();
    return std::stod(text.substr(text.find("\n" + name + " ") + name.size() + 2));
  }

  // Also lets the short pauses of checkpoints pass.
  void settle() {
    const auto is_checkpointer = [](const std::string& name) { return name == "checkpoint"; };
    for (int pauses = 0; pauses < 200; ++pauses) {
      threads_.settle();
      const std::optional<base::MonotonicTime> next = threads_.next_due(is_checkpointer);
      if (!next || *next - clock_.now() > std::chrono::milliseconds(20)) return;
      clock_.advance(*next - clock_.now());
    }
  }
  tests::ManualClock& clock() { return clock_; }
  tests::ManualThreads& threads() { return threads_; }
  // The age of a write counts from the checkpointer's next look.
  void pass(base::Duration time) {
    clock_.advance(native::Planner::kInterval);
    settle();
    clock_.advance(time);
    settle();
  }
  // None if there is no response, as after a failed sync.
  std::optional<model::Reply> propose(model::Command command) {
    Awaited<model::Reply> reply;
    store().propose(std::move(command), reply.done());
    settle();
    wait_for_memory(reply);
    return reply.ready() ? std::optional(reply.get()) : std::nullopt;
  }
  model::Error defragment() {
    Awaited<model::Error> done;
    store().defragment(done.done());
    settle();
    return done.ready() ? done.get() : model::Error::kTimeout;
  }
  model::Reply range(std::string_view key, std::string_view end = "") {
    model::RangeRequest request;
    request.key = key;
    request.range_end = end;
    request.serializable = true;
    Awaited<model::Reply> reply;
    store().range(request, reply.done());
    while (threads_.step_if([](const std::string& name) { return name.starts_with("disk-"); })) {
    }
    wait_for_memory(reply);
    return reply.get();
  }

 private:
  // Lets time pass until the request's wait has timed out.
  void wait_for_memory(const Awaited<model::Reply>& reply) {
    while (!reply.ready() && budget_ != nullptr && budget_->has_waiters())
      pass(std::chrono::seconds(1));
  }
  static std::string url(int number) { return "http://m" + std::to_string(number) + ":2380"; }
  native::NativeParts log_parts(tests::SimDisk& disk, const Setup& setup) {
    native::NativeParts parts{disk, digests_, clock_, threads_, logger_, metrics_};
    parts.pass_time = setup.pass_time;
    if (setup.network == nullptr) return parts;
    parts.connect = [setup](const backends::Identity& identity, node::Inbound& inbound) {
      return setup.network->connect(identity.member, inbound, url(setup.number));
    };
    return parts;
  }
  native::NativeOptions log_options(uint64_t slack_bytes, const Setup& setup) {
    native::NativeOptions options;
    options.data_dir = "/data";
    options.name = "m" + std::to_string(setup.number);
    options.peer_urls = {url(setup.number)};
    options.seed = static_cast<uint64_t>(setup.number);
    for (int i = 1; setup.network != nullptr && i <= 3; ++i)
      options.initial_members.push_back({{}, "m" + std::to_string(i), {url(i)}, {}, false});
    options.segment_bytes = 16 << 10;
    options.checkpoint_bytes = 16 << 10;
    options.max_wals = setup.keeps_whole_wal ? 0 : 1;
    options.file_slack_bytes = slack_bytes;
    options.min_evicted_value_bytes = 1;
    options.fatal = [this](const std::string& why) { fatal_ = why; };
    return options;
  }
  StoreOptions store_options(const Setup& setup) {
    StoreOptions options = plain_options();
    options.value_cache_bytes = 1;
    options.min_unsaved_bytes = setup.min_unsaved_bytes;
    options.memory_budget = setup.budget;
    options.fatal = [this](const std::string& why) { fatal_ = why; };
    return options;
  }

  const std::shared_ptr<base::MemoryBudget> budget_;
  std::string fatal_;
  os::OpenSslDigests digests_;
  tests::ManualClock own_clock_;
  tests::ManualClock& clock_;
  tests::ManualThreads threads_{clock_};
  tests::QuietLogger logger_;
  base::Registry metrics_;
  native::NativeLog log_;
  std::unique_ptr<RunningStore> store_;
};

inline model::Command compaction_at(Revision revision) {
  model::CompactionRequest request;
  request.revision = revision;
  return command_of(request);
}

// Changes the first byte of `text` wherever the database file has it, free pages included.
inline void damage(tests::SimDisk& disk, std::string_view text) {
  const std::string bytes = disk.contents(NativeMember::kDatabase);
  ASSERT_NE(bytes.find(text), std::string::npos);
  const std::unique_ptr<base::File> file =
      disk.open(NativeMember::kDatabase, base::OpenMode::kReadWrite, 0).value();
  for (size_t at = 0; (at = bytes.find(text, at)) != std::string::npos; ++at)
    ASSERT_OK(file->write_at(at, "#"));
  ASSERT_OK(file->sync_data());
}

}  // namespace keelson::store
