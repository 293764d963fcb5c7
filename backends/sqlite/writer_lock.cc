#include "backends/sqlite/writer_lock.h"

#include <bit>

namespace keelson::sqlite {

namespace {
constexpr base::Duration kStall = std::chrono::seconds(1);
}  // namespace

void WriterLock::report_stalls(const base::Clock& clock, base::Logger& logger) {
  clock_ = &clock;
  logger_ = &logger;
}

void WriterLock::lock(std::string_view purpose) {
  base::Lock lock(mutex_);
  const uint64_t ticket = next_ticket_++;
  const auto has_turn = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return serving_ == ticket; };
  // A holder whose disk hangs never gets to report itself.
  while (!lock.wait_for(released_, kStall, has_turn)) report_if_stalled();
  purpose_ = purpose.substr(0, purpose.find(" WHERE"));  // thousands of revisions may follow
  if (clock_ != nullptr) since_ = clock_->now();
}

void WriterLock::unlock() {
  const base::Lock lock(mutex_);
  report_if_stalled();
  purpose_.clear();
  ++serving_;
  released_.notify_all();
}

base::Duration WriterLock::held_for() {
  const base::Lock lock(mutex_);
  return clock_ == nullptr ? base::Duration(0) : clock_->now() - since_;
}

void WriterLock::report_if_stalled() {
  if (clock_ == nullptr || purpose_.empty()) return;
  const base::MonotonicTime now = clock_->now();
  // Each doubling of the time is news.
  const auto size = std::bit_width(static_cast<uint64_t>((now - since_) / kStall));
  if (size == 0 || !stalls_.is_due(purpose_ + std::to_string(size), now)) return;
  KEELSON_LOG(*logger_, kWarn, "a slow SQLite operation holds up writes; check the disk",
              {"operation", purpose_}, {"took", now - since_});
}

}  // namespace keelson::sqlite
