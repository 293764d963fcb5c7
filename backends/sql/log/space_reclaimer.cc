#include "backends/sql/log/space_reclaimer.h"

#include <utility>

#include "api/base/status.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kStepInterval = std::chrono::seconds(1);
constexpr base::Duration kIdleInterval = std::chrono::seconds(10);
}  // namespace

void SpaceReclaimer::request(base::Done<model::Error> done) {
  base::Lock lock(mutex_);
  if (!stopped_) return waiting_.push_back(std::move(done));
  lock.unlock();
  std::move(done)(model::Error::kStopped);
}

bool SpaceReclaimer::needs_checkpoint() {
  if (running_.empty()) {
    const base::Lock lock(mutex_);
    running_ = std::exchange(waiting_, {});
    checkpointed_ = false;
  }
  return !running_.empty() && !checkpointed_;
}

absl::StatusOr<bool> SpaceReclaimer::step(Session& session, base::MonotonicTime now) {
  const bool requested = !running_.empty();
  if (requested ? !checkpointed_ : now < next_background_step_) return false;
  next_background_step_ = now + kIdleInterval;
  KEELSON_ASSIGN_OR_RETURN(const bool more, session.release_space(requested));
  if (more) next_background_step_ = now + kStepInterval;
  if (!requested || more) return requested;
  measure(session);
  for (auto& done : std::exchange(running_, {})) std::move(done)(model::Error::kNone);
  return false;
}

void SpaceReclaimer::measure(Session& session) {
  const absl::StatusOr<DatabaseSize> size = session.size();
  if (!size.ok()) return;
  total_bytes_ = size->total;
  used_bytes_ = size->in_use;
}

void SpaceReclaimer::fail(model::Error error) {
  base::Lock lock(mutex_);
  stopped_ = stopped_ || error == model::Error::kStopped;
  Requests waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (auto& done : std::exchange(running_, {})) std::move(done)(error);
  for (auto& done : waiting) std::move(done)(error);
}

}  // namespace keelson::sql
