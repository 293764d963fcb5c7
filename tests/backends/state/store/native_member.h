// A store on the native log and a simulated disk, without threads.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backends/native/native_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/sim_disk.h"

namespace keelson::store {

// One process. It keeps no value in memory once that is saved.
class NativeMember {
 public:
  static constexpr const char* kDatabase = "/data/member/snap/db";

  explicit NativeMember(tests::SimDisk& disk)
      : log_(log_options(), {disk, digests_, clock_, threads_, logger_, metrics_}),
        store_(make_store(store_options(), {log_, clock_, threads_, logger_, metrics_})) {}
  ~NativeMember() { store_->stop(); }

  absl::Status start() {
    absl::Status status = store_->start();
    if (status.ok()) settle();
    return status;
  }
  model::Store& store() { return store_->store(); }
  const std::string& fatal() const { return fatal_; }
  double metric(const std::string& name) {
    const std::string text = metrics_.text();
    return std::stod(text.substr(text.find("\n" + name + " ") + name.size() + 2));
  }

  void settle() {
    for (int round = 0; round < 8; ++round) {
      log_.step();
      while (store_->step() == base::Duration(0)) {
      }
    }
  }
  void pass(base::Duration time) {
    clock_.advance(time);
    settle();
  }
  // None if there is no response, as after a failed sync.
  std::optional<model::Reply> propose(model::Command command) {
    Awaited<model::Reply> reply;
    store().propose(std::move(command), reply.done());
    settle();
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
    return reply.get();
  }

 private:
  native::NativeOptions log_options() {
    native::NativeOptions options;
    options.data_dir = "/data";
    options.name = "m1";
    options.peer_urls = {"http://localhost:2380"};
    options.segment_bytes = 16 << 10;
    options.checkpoint_bytes = 16 << 10;
    options.max_wals = 1;
    options.rewrite_slack_bytes = 256 << 10;
    options.min_evicted_value_bytes = 1;
    options.stepped = true;
    options.fatal = [this](const std::string& why) { fatal_ = why; };
    return options;
  }
  StoreOptions store_options() {
    StoreOptions options = plain_options();
    options.value_cache_bytes = 1;
    options.stepped = true;
    options.fatal = [this](const std::string& why) { fatal_ = why; };
    return options;
  }

  std::string fatal_;
  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  native::NativeLog log_;
  std::unique_ptr<RunningStore> store_;
};

}  // namespace keelson::store
