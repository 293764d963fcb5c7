// Sends spans to an OTLP/gRPC collector, in batches, from its own thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "api/base/runtime.h"
#include "shim/client/connection.h"
#include "shim/tracing/span.h"
#include "shim/tracing/tracing.h"

namespace keelson::tracing {

// Thread-safe.
class Exporter {
 public:
  Exporter(Options options, const base::Runtime& runtime);
  // Exports the queued spans, unless the collector is unavailable or slow.
  ~Exporter();

  // Never waits for the collector: drops the span if the queue is full.
  void add(Span span);

 private:
  void run();
  // Waits until a batch is due, and fills `batch` up. Returns false once stopping.
  bool fill(std::vector<Span>& batch);
  absl::StatusOr<client::Connection*> connect();
  // Clears `batch`, unless it should be retried.
  absl::Status send(std::vector<Span>& batch);
  void log_change(const absl::Status& status);

  const Options options_;
  base::Logger& logger_;
  base::Counter& exported_;
  base::Counter& dropped_;
  bool failing_ = false;  // used by the thread only

  base::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<Span> queue_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<client::Connection> connection_ ABSL_GUARDED_BY(mutex_);  // set by the thread
  enum class State { kRunning, kFlushing, kStopped };
  State state_ ABSL_GUARDED_BY(mutex_) = State::kRunning;
  std::unique_ptr<base::Thread> thread_;  // last, so that it is joined first
};

}  // namespace keelson::tracing
