// The last committed entry that is durable in this member's WAL. The store may be ahead of it, but
// the database file must not be. Raft's saved_index() differs in that it includes uncommitted
// entries, and DatabaseWriter's is that of the database file. Thread-safe and non-blocking.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "api/base/ids.h"
#include "api/base/mutex.h"

namespace keelson::native {

class SavedIndex {
 public:
  enum class Answer : uint8_t { kSaved, kNotYet, kNever };

  // `on_answer` is called, without a lock, once the last kNotYet would be another answer.
  explicit SavedIndex(std::function<void()> on_answer) : on_answer_(std::move(on_answer)) {}

  void advance(Index index) {
    base::Lock lock(mutex_);
    if (index <= saved_) return;
    saved_ = index;
    if (!awaited_ || *awaited_ > saved_) return;
    awaited_.reset();
    lock.unlock();
    on_answer_();
  }
  // The WAL may never advance again, as after a stop or a failure.
  void close() {
    base::Lock lock(mutex_);
    closed_ = true;
    if (!std::exchange(awaited_, std::nullopt)) return;
    lock.unlock();
    on_answer_();
  }
  Answer ask(Index index) {
    const base::Lock lock(mutex_);
    if (index <= saved_) return Answer::kSaved;
    if (closed_) return Answer::kNever;
    awaited_ = index;
    return Answer::kNotYet;
  }

 private:
  const std::function<void()> on_answer_;
  base::Mutex mutex_;
  Index saved_ ABSL_GUARDED_BY(mutex_);
  std::optional<Index> awaited_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::native
