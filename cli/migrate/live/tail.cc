#include "cli/migrate/live/tail.h"

#include <utility>

#include "api/proto/rpc.pb.h"
#include "cli/migrate/live/watch_answers.h"

namespace keelson::migrate::live {

namespace {

constexpr size_t kHeldBytes = size_t{32} << 20;
constexpr base::Duration kWatchTimeout = std::chrono::hours(1);  // the source may be idle

}  // namespace

Tail::Tail(model::Dial dial, Revision from, base::Threads& threads)
    : client_(std::move(dial), kWatchTimeout), from_(from) {
  thread_ = threads.start("follow-watch", [this] { watch(); });
}

Tail::~Tail() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  client_.shut();
  wake_.notify_all();
  thread_.reset();
}

Next Tail::next(base::Duration at_most, Transaction& out) {
  std::unique_lock lock(mutex_);
  wake_.wait_for(lock, at_most, [&] { return !queue_.empty() || ended_; });
  if (queue_.empty()) {
    if (!ended_) return Next::kNothing;
    return compacted_ ? Next::kCompacted : Next::kBroken;
  }
  out = std::move(queue_.front());
  queue_.pop_front();
  held_ -= out.bytes();
  wake_.notify_all();
  return Next::kTransaction;
}

std::string Tail::reason() const {
  std::lock_guard lock(mutex_);
  return reason_;
}

bool Tail::push(Transaction transaction) {
  std::unique_lock lock(mutex_);
  wake_.wait(lock, [&] { return stopping_ || held_ < kHeldBytes; });
  if (stopping_) return false;
  held_ += transaction.bytes();
  queue_.push_back(std::move(transaction));
  wake_.notify_all();
  return true;
}

void Tail::watch() {
  using Verdict = WatchAnswers::Verdict;
  WatchAnswers answers;
  auto verdict = Verdict::kMore;
  const absl::Status status =
      client_.watch(watch_request(from_), [&](const pb::WatchResponse& response) {
        verdict = answers.take(response, [&](Transaction t) { return push(std::move(t)); });
        return verdict == Verdict::kMore;
      });
  std::string error = base::error_text(status);
  if (verdict == Verdict::kCancelled) error = answers.reason();
  if (verdict == Verdict::kMalformed) error = "a watch event has a missing or decreasing revision";
  if (error.empty()) error = "the server closed the watch";
  std::lock_guard lock(mutex_);
  ended_ = true;
  compacted_ = verdict == Verdict::kCompacted;
  reason_ = std::move(error);
  wake_.notify_all();
}

}  // namespace keelson::migrate::live
