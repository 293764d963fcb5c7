#include "backends/sqlite/wal_checkpointer.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/driver/errors.h"

namespace keelson::sqlite {

namespace {
constexpr int64_t kDueWalPages = 1000;
// Between attempts while a reader keeps the WAL from starting over.
constexpr int64_t kRetryWalPages = 250;
constexpr int64_t kMaxWalPages = 16 * 1024;
constexpr base::Duration kMaxWritePause = std::chrono::milliseconds(500);
}  // namespace

bool should_finish_copy(const WalProgress& progress) {
  const base::Duration per_page = progress.took / std::max<int64_t>(progress.copied, 1);
  return per_page * progress.added <= kMaxWritePause || progress.total >= kMaxWalPages;
}

WalCheckpointer::WalCheckpointer(WriterLock& writer, const base::Clock& clock,
                                 base::Threads& threads, std::function<void()> on_due)
    : writer_(writer),
      clock_(clock),
      worker_(threads, "sqlite-wal", [this, on_due = std::move(on_due)] {
        if (due_.exchange(false)) on_due();
        return base::Worker::kWhenWoken;
      }) {
  worker_.start();
}

void WalCheckpointer::set_pages(int64_t pages) {
  const int64_t before = pages_.exchange(pages);
  added_ += pages > before ? pages - before : pages;
  due_ = pages >= kDueWalPages && added_ >= kRetryWalPages;
  if (due_) worker_.wake();
}

absl::Status WalCheckpointer::run(absl::FunctionRef<absl::Status(bool locked)> copy) {
  const base::Lock one_at_a_time(running_);
  KEELSON_RETURN_IF_ERROR(failure());
  const base::MonotonicTime started = clock_.now();
  const int64_t copied = added_.exchange(0);
  absl::Status status = copy(false);
  const base::Duration took = clock_.now() - started;
  writer_.lock("copying the WAL into the database file");
  if (status.ok() && should_finish_copy({copied, took, added_, pages_})) {
    added_ = 0;
    status = copy(true);
    due_ = false;
  }
  note_outcome(status);
  writer_.unlock();
  return status;
}

void WalCheckpointer::note_outcome(const absl::Status& status) {
  const base::Lock lock(mutex_);
  if (status.code() == sql::kConnectionLost) failure_.Update(status);
}

absl::Status WalCheckpointer::failure() const {
  const base::Lock lock(mutex_);
  return failure_;
}

}  // namespace keelson::sqlite
