#include "backends/sql/log/barrier.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "api/base/wake_batch.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kRetryInterval = std::chrono::milliseconds(50);
constexpr base::Duration kConnectInterval = std::chrono::milliseconds(100);
}  // namespace

void Barrier::start() {
  thread_ = env_.threads.start("sql-barrier", [this] { run(); });
}

void Barrier::request(ReplyDone done) {
  {
    const base::Lock lock(mutex_);
    if (!stopping_) {
      queued_.push_back({std::move(done), env_.clock.now()});
      wake_.notify_one();
      return;
    }
  }
  std::move(done)({model::Error::kStopped, Index()});
}

void Barrier::respond(std::vector<Request> requests, const backends::BarrierReply& reply) {
  const base::WakeBatch batch;
  for (Request& request : requests) std::move(request.done)(reply);
}

void Barrier::expire(base::MonotonicTime limit) {
  std::vector<Request> late;
  {
    const base::Lock lock(mutex_);
    for (std::vector<Request>* list : {&running_, &queued_}) {
      const auto recent =
          std::ranges::find_if(*list, [&](const Request& each) { return each.since > limit; });
      std::move(list->begin(), recent, std::back_inserter(late));
      list->erase(list->begin(), recent);
    }
  }
  respond(std::move(late), {model::Error::kTimeout, Index()});
}

void Barrier::stop() {
  base::Lock lock(mutex_);
  stopping_ = true;
  std::vector<Request> queued = std::exchange(queued_, {});
  wake_.notify_one();
  lock.unlock();
  respond(std::move(queued), {model::Error::kStopped, Index()});
  thread_.reset();
}

void Barrier::run() {
  base::Lock lock(mutex_);
  while (!stopping_) {
    if (queued_.empty() && running_.empty()) {
      lock.wait(wake_);
      continue;
    }
    std::ranges::move(queued_, std::back_inserter(running_));
    queued_.clear();
    lock.unlock();
    const std::optional<Index> index = read_last_index();
    lock.lock();
    if (!index) {
      lock.wait_for(wake_, session_ != nullptr ? kRetryInterval : kConnectInterval,
                    [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopping_; });
      continue;
    }
    std::vector<Request> served = std::exchange(running_, {});
    lock.unlock();
    respond(std::move(served), {model::Error::kNone, *index});
    lock.lock();
  }
  std::vector<Request> rest = std::exchange(running_, {});
  lock.unlock();
  respond(std::move(rest), {model::Error::kStopped, Index()});
}

// While the whole database is unreachable, the log thread says why.
std::nullopt_t Barrier::fail(const absl::Status& status) {
  session_.reset();
  const std::string text = base::error_text(status);
  const base::MonotonicTime now = env_.clock.now();
  if (progress_.last_contact() > last_failure_ && failed_before_ && failures_.is_due(text, now)) {
    KEELSON_LOG(env_.logger, kWarn, "cannot confirm linearizable reads with the database",
                {"error", text});
  }
  // The log thread may not poll for a second, and its connection has probably failed too.
  if (!failed_before_) queue_.request({.read = true});
  last_failure_ = now;
  failed_before_ = true;
  return std::nullopt;
}

// None if the head is unknown, or may not be of this instance's history.
std::optional<Index> Barrier::read_last_index() {
  const bool new_session = session_ == nullptr;
  if (new_session) {
    // An attempt could block this thread for seconds after another server has taken over.
    if (progress_.is_silent(env_.clock.now()) && progress_.memory().home_away_since)
      return std::nullopt;
    absl::StatusOr<std::unique_ptr<Session>> session = env_.database.connect({});
    if (!session.ok()) return fail(session.status());
    session_ = *std::move(session);
  }
  session_->renew_if_expired();
  const Position position = progress_.position();
  const absl::StatusOr<Head> head = read_head(*session_, position);
  if (!head.ok() || head->process != progress_.server_process()) {
    // The log thread's connection may still lead to the old server.
    if (head.ok() && new_session) progress_.request_survey();
    return fail(head.ok() ? other_server_error() : head.status());
  }
  failed_before_ = false;
  progress_.note_contact(env_.clock.now());
  if (head->read_only) {
    if (std::unique_ptr<Session> fresh = renewal_.renew_if_due()) session_ = std::move(fresh);
  }
  if (progress_.superseded() || !survey_.confirm_read(*head)) return std::nullopt;
  const bool ahead = head->at.seq > position.seq;
  if (!head->same_history || ahead) queue_.request({.read = true});
  // Either empty batches follow, or another history whose beginning is truncated.
  if (!head->same_history || (ahead && head->at.next_index == position.next_index))
    return std::nullopt;
  return Index(head->at.next_index - 1);
}

}  // namespace keelson::sql
