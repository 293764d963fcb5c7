// Calls the store's LogListener for the log's threads, one call at a time.
#pragma once

#include <atomic>
#include <mutex>
#include <span>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/contract/log.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/proposal_queue.h"

namespace keelson::sql {

// Thread-safe after attach(). An installation holds the listener while it waits for the database,
// so the methods with `try` do nothing if the listener is busy.
class ListenerProxy {
 public:
  ListenerProxy(const Environment& env, ProposalQueue& queue) : env_(env), queue_(queue) {}
  void attach(backends::LogListener& listener) { listener_ = &listener; }

  void on_committed(std::span<const backends::LogEntry> entries);
  void on_failed(std::span<const backends::ProposalId> proposals, backends::AppendFailure why);
  absl::Status install(absl::FunctionRef<absl::Status(backends::LogListener&)> body);

  // Refuses the queued proposals that have exceeded SqlOptions::append_timeout.
  void refuse_expired();
  // Frees their memory in any case.
  void try_refuse_expired();

  // Whether this instance can use the database, as last reported.
  bool available() const { return available_; }
  // Also restarts the deadlines of leases.
  void report_available(MemberId self);
  void report_unavailable();
  // Returns whether it has reported a change.
  bool try_report_unavailable();

 private:
  void expire();
  void refuse_locked();
  bool report_unavailable_locked();

  const Environment& env_;
  ProposalQueue& queue_;
  backends::LogListener* listener_ = nullptr;
  std::mutex mutex_;
  std::atomic<bool> available_{false};
};

}  // namespace keelson::sql
