// Copies SQLite's WAL into the database file on a thread of its own. By itself SQLite does that
// within a commit, a page at a time, and all writes wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/worker.h"
#include "backends/sqlite/writer_lock.h"

namespace keelson::sqlite {

// What has happened during a copy that ran beside writes, in pages.
struct WalProgress {
  int64_t copied = 0;
  base::Duration took{0};
  int64_t added = 0;  // by those writes
  int64_t total = 0;  // in the WAL
};
// The WAL starts over only after a copy that no write has followed. Whether writes should wait for
// one now: if it will be brief, or if the WAL must not grow any further. Pure.
bool should_finish_copy(const WalProgress& progress);

// Thread-safe.
class WalCheckpointer {
 public:
  // `on_due` runs on the new thread, and should call run(). The references outlive it.
  WalCheckpointer(WriterLock& writer, const base::Clock& clock, base::Threads& threads,
                  std::function<void()> on_due);

  // With the length of the WAL after a commit or a truncation. REQUIRES: the writer lock is held.
  void set_pages(int64_t pages);
  int64_t pages() const { return pages_; }

  // Calls `copy` beside writes, and then perhaps with the writer lock held.
  // REQUIRES: the caller does not hold that lock.
  absl::Status run(absl::FunctionRef<absl::Status(bool locked)> copy);
  // For a copy that did not go through run().
  void note_outcome(const absl::Status& status);
  // The error that has left the file's contents unknown, if any. Nothing may be written after it.
  absl::Status failure() const;

 private:
  WriterLock& writer_;
  const base::Clock& clock_;
  std::atomic<int64_t> pages_{0};
  std::atomic<int64_t> added_{0};  // since the last copy began
  base::Mutex running_;            // taken before the writer lock
  std::atomic<bool> due_{false};
  mutable base::Mutex mutex_;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  base::Worker worker_;  // last, so that it stops first
};

}  // namespace keelson::sqlite
