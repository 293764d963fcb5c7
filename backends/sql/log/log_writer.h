// Appends the queued proposals, one batch at a time.
//
// If the connection breaks during an append, the batch is in doubt. On the next connection the
// writer locks the head, which waits for the abandoned transaction, and looks for the batch's ID.
// If it is missing, the batch is sent again under that ID, which a unique key accepts only once.
// After SqlOptions::append_timeout an empty batch takes the ID instead, and the proposals fail.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "backends/sql/log/log_reader.h"
#include "backends/sql/log/repeated.h"

namespace keelson::sql {

// The log thread's. After an error the caller must replace the session.
class LogWriter {
 public:
  struct Dependencies {
    Progress& progress;
    ProposalQueue& queue;
    ListenerProxy& listener;
    InFlight& in_flight;
    Encryption& encryption;
    const HistoryGuard& guard;
    const InstanceRegistry& registry;
    LogReader& reader;
  };
  LogWriter(const Environment& env, const Dependencies& deps);

  // Does nothing if the queue is empty. A batch may be left in flight even without an error.
  // REQUIRES: none is in flight.
  absl::Status append_next(Session& session);
  // Finds the outcome of the batch in flight. REQUIRES: there is one.
  absl::Status resolve(Session& session);
  // Whether an append has failed with kNoWrites or kOnlyReserveLeft since the last call.
  bool take_no_writes() { return std::exchange(no_writes_, false); }

 private:
  absl::Status send(Session& session);
  absl::Status fence_off(Session& session);
  void reject(const absl::Status& status);
  Append describe(int64_t entries, std::string_view commands) const;

  const Environment& env_;
  const Dependencies deps_;
  base::Histogram& append_seconds_;
  int64_t counter_ = 0;
  Repeated rejections_;
  bool no_writes_ = false;
};

}  // namespace keelson::sql
