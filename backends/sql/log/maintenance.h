// The thread for all work beside the log: heartbeats, checkpoints, log truncation, space
// reclamation and re-encryption. It has a connection of its own.
#pragma once

#include <atomic>
#include <memory>
#include <string_view>

#include "api/base/worker.h"
#include "backends/contract/log.h"
#include "backends/sql/crypt/reencryption.h"
#include "backends/sql/log/checkpointer.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/heartbeat.h"
#include "backends/sql/log/instance_registry.h"
#include "backends/sql/log/repeated.h"
#include "backends/sql/log/space_reclaimer.h"

namespace keelson::sql {

// Thread-safe, except for start() and stop().
class Maintenance {
 public:
  struct Dependencies {
    Progress& progress;
    ProposalQueue& queue;
    Encryption& encryption;
    Reencryption& reencryption;
    InstanceRegistry& registry;
  };
  Maintenance(const Environment& env, const Dependencies& deps);
  ~Maintenance() { stop(); }

  // Heartbeats begin once the instance has joined, so that it stays live during a long load.
  void start();
  // Begins the other work, since the listener now has a state.
  void serve(backends::LogListener& listener);
  // Ends the thread, and removes this instance's row if the database responds. Idempotent.
  void stop();

  void add_log_bytes(uint64_t bytes);
  void reclaim(base::Done<model::Error> done);
  DatabaseSize size() const { return reclaimer_.size(); }
  void measure(Session& session) { reclaimer_.measure(session); }

 private:
  // Returns the time until the next round.
  base::Duration run_round();
  absl::StatusOr<base::Duration> maintain(backends::LogListener& listener, std::string_view& task);
  void on_error(std::string_view task, const absl::Status& status);
  void remove_own_row();

  const Environment& env_;
  const Dependencies deps_;
  Heartbeat heartbeat_;
  Checkpointer checkpointer_;
  SpaceReclaimer reclaimer_;
  std::atomic<backends::LogListener*> listener_{nullptr};

  // The thread's.
  std::unique_ptr<Session> session_;
  bool has_connected_ = false;  // or tried to
  Repeated failures_;
  base::MonotonicTime next_measurement_, next_reencryption_;

  base::Worker worker_{env_.threads, "sql-maintain", [this] { return run_round(); }};
};

}  // namespace keelson::sql
