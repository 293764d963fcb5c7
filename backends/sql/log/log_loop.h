// The log thread: it keeps one connection, and takes turns between writing and reading the log.
#pragma once

#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "backends/sql/log/log_reader.h"
#include "backends/sql/log/log_writer.h"
#include "backends/sql/log/repeated.h"
#include "backends/sql/log/response_tracker.h"
#include "backends/sql/log/server_survey.h"
#include "backends/sql/log/session_renewal.h"

namespace keelson::sql {

// The methods are the owner's.
class LogLoop {
 public:
  struct Dependencies {
    Progress& progress;
    ProposalQueue& queue;
    ListenerProxy& listener;
    const InFlight& in_flight;
    Encryption& encryption;
    HistoryGuard& guard;
    const InstanceRegistry& registry;
    ServerSurvey& survey;
    LogReader& reader;
    LogWriter& writer;
  };
  LogLoop(const Environment& env, const Dependencies& deps)
      : env_(env), deps_(deps), responses_(env.clock) {}

  // REQUIRES: the reader has recovered on `session`.
  void start(std::unique_ptr<Session> session);
  // Tries to append what is queued, and ends the thread.
  void stop();
  const ResponseTracker& responses() const { return responses_; }

 private:
  void run();
  // False if the turn failed, or left a batch in flight.
  bool try_turn(bool read_now);
  absl::Status take_turn(bool read_now);
  bool reconnect();
  absl::Status connect();
  void disconnect();
  base::Duration time_until_poll() const;
  void on_no_writes();
  void renew_session();
  void report_available() { deps_.listener.report_available(deps_.registry.member()); }

  const Environment& env_;
  const Dependencies deps_;
  ResponseTracker responses_;
  SessionRenewal renewal_{env_};
  std::unique_ptr<Session> session_;
  bool verified_ = true;  // the server of `session_`
  bool verify_again_ = false;
  Repeated connect_errors_, losses_;
  std::optional<base::MonotonicTime> last_poll_;  // none: a poll is due
  base::MonotonicTime next_lease_reset_;          // while the database takes no writes
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
