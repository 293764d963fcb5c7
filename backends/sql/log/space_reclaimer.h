// Returns the free space of a database file to the file system: slowly in the background, or all of
// it for `etcdctl defrag`. Also measures the database.
#pragma once

#include <atomic>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/model/errors.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// The maintenance thread's, except for request() and size().
class SpaceReclaimer {
 public:
  // As backends::Log::reclaim().
  void request(base::Done<model::Error> done);
  DatabaseSize size() const { return {total_bytes_, used_bytes_}; }

  // Starts on waiting requests. Rows that were compacted before leave only with a checkpoint.
  bool needs_checkpoint();
  void on_checkpoint() { checkpointed_ = true; }
  // Does one step, if it is due. Returns whether a request waits for further ones.
  absl::StatusOr<bool> step(Session& session, base::MonotonicTime now);
  void measure(Session& session);
  // Fails all requests; with kStopped, later ones too.
  void fail(model::Error error);

 private:
  using Requests = std::vector<base::Done<model::Error>>;

  Requests running_;
  bool checkpointed_ = false;  // since `running_` began
  base::MonotonicTime next_background_step_;
  std::atomic<int64_t> total_bytes_{0}, used_bytes_{0};
  base::Mutex mutex_;
  Requests waiting_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::sql
