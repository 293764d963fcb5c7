#include "backends/sqlite/writer_lock.h"

namespace keelson::sqlite {

namespace {
constexpr base::Duration kStall = std::chrono::seconds(1);
// A statement may go on with thousands of revisions.
constexpr size_t kMaxPurposeBytes = 42;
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
  purpose_ = purpose.substr(0, kMaxPurposeBytes);
  if (clock_ != nullptr) since_ = clock_->now();
}

void WriterLock::unlock() {
  const base::Lock lock(mutex_);
  report_if_stalled();
  purpose_.clear();
  ++serving_;
  released_.notify_all();
}

void WriterLock::report_if_stalled() {
  if (clock_ == nullptr || purpose_.empty()) return;
  const base::MonotonicTime now = clock_->now();
  if (now - since_ < kStall || !stalls_.is_due(purpose_, now)) return;
  KEELSON_LOG(*logger_, kWarn, "a slow SQLite operation holds up writes; check the disk",
              {"operation", purpose_}, {"took", now - since_});
}

}  // namespace keelson::sqlite
