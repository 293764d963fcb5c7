// Decides which database server this instance uses (choice/rule.h): at a start, for each new
// connection of the log thread, and on a thread of its own while that connection lasts.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "api/base/waiter.h"
#include "backends/sql/choice/chooser.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"
#include "backends/sql/log/repeated.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

// choose_server() is thread-safe, confirm_read() is the barrier's, and the other methods are the
// owner's.
class ServerSurvey {
 public:
  ServerSurvey(const Environment& env, Progress& progress, ProposalQueue& queue);

  // Both block while they connect to each server, and make the database use the chosen one. An
  // error says why there is none, and what to do.
  absl::StatusOr<Choice> choose_first_server(SavedPosition& saved);
  absl::StatusOr<Choice> choose_server();

  // Whether `head` may answer the linearizable reads that were requested before it was read. If its
  // server is read-only, another may have taken over, so this blocks for a new survey.
  bool confirm_read(const Head& head);

  // From now on it reports a second primary, moves the log thread to a server that has taken over,
  // and sets Progress::superseded() while it cannot.
  void start();
  void request_stop() { waiter_.stop(); }
  void join() { thread_.reset(); }

 private:
  void run();
  // Returns the process of the chosen server. `read_only` describes the connection in use.
  std::optional<int64_t> survey(bool read_only);
  bool is_silent() const { return progress_.is_silent(env_.clock.now()); }
  Choice choose(const std::optional<Observation>& in_use) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void report_other_primaries(const VerifiedServer& own) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Environment& env_;
  Progress& progress_;
  ProposalQueue& queue_;
  base::Gauge& other_primaries_;
  base::Mutex mutex_;  // held for a whole choice
  ServerChooser chooser_ ABSL_GUARDED_BY(mutex_);
  std::optional<base::MonotonicTime> other_primary_since_ ABSL_GUARDED_BY(mutex_);
  Repeated warnings_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> chose_read_only_{false};
  base::MonotonicTime next_confirmation_;  // the barrier's

  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
