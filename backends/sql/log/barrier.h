// Linearizable reads on a database that other instances write too. One query for the log's head
// serves all reads that wait.
#pragma once

#include <condition_variable>
#include <memory>
#include <optional>
#include <vector>

#include "api/base/mutex.h"
#include "backends/contract/log.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"
#include "backends/sql/log/repeated.h"
#include "backends/sql/log/server_survey.h"
#include "backends/sql/log/session_renewal.h"

namespace keelson::sql {

// Thread-safe. It has a thread and a connection of its own, so a read never waits for a write.
class Barrier {
 public:
  using ReplyDone = base::Done<backends::BarrierReply>;

  Barrier(const Environment& env, Progress& progress, ProposalQueue& queue, ServerSurvey& survey)
      : env_(env), progress_(progress), queue_(queue), survey_(survey) {}

  void start();
  // Responds with the index of the log's last entry at some moment after this call.
  void request(ReplyDone done);
  // Fails the requests from before `limit` with kTimeout, even while the thread is blocked.
  void expire(base::MonotonicTime limit);
  // Fails the remaining requests, and ends the thread.
  void stop();

 private:
  struct Request {
    ReplyDone done;
    base::MonotonicTime since;
  };
  void run();
  std::optional<Index> read_last_index();
  std::nullopt_t fail(const absl::Status& status);
  static void respond(std::vector<Request> requests, const backends::BarrierReply& reply);

  const Environment& env_;
  Progress& progress_;
  ProposalQueue& queue_;
  ServerSurvey& survey_;
  Repeated failures_;
  base::MonotonicTime last_failure_;
  bool failed_before_ = false;        // in the previous round
  std::unique_ptr<Session> session_;  // the thread's
  SessionRenewal renewal_{env_};

  base::Mutex mutex_;
  std::condition_variable wake_;
  std::vector<Request> queued_ ABSL_GUARDED_BY(mutex_);
  std::vector<Request> running_ ABSL_GUARDED_BY(mutex_);  // served by the current query
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
