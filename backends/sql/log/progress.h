// How far the log thread has read, and from which server, for the other threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// The server on which HistoryGuard has checked the history. Statements must reach no other.
struct VerifiedServer {
  ServerIdentity identity;
  int64_t epoch = 0;      // see ServerRecord
  bool writable = false;  // false while a revision bump is due that the server does not accept
};

// Thread-safe.
class Progress {
 public:
  // After the last batch that was delivered.
  Position position() const {
    const base::Lock lock(mutex_);
    return position_;
  }
  void set_position(const Position& position) {
    const base::Lock lock(mutex_);
    position_ = position;
  }

  // Raised before and after a load, which may change the history. So it is odd during one.
  uint64_t load_count() const { return load_count_; }
  void count_load() { ++load_count_; }

  VerifiedServer server() const {
    const base::Lock lock(mutex_);
    return server_;
  }
  int64_t server_process() const { return server_process_; }
  void set_server(const VerifiedServer& server) {
    const base::Lock lock(mutex_);
    server_ = server;
    server_process_ = server.identity.process;
  }

  // When that server last responded to the log thread or a barrier.
  base::MonotonicTime last_contact() const {
    const base::Lock lock(mutex_);
    return last_contact_;
  }
  void note_contact(base::MonotonicTime now) {
    const base::Lock lock(mutex_);
    last_contact_ = std::max(last_contact_, now);
  }

 private:
  mutable base::Mutex mutex_;
  Position position_ ABSL_GUARDED_BY(mutex_);
  VerifiedServer server_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime last_contact_ ABSL_GUARDED_BY(mutex_);
  std::atomic<int64_t> server_process_{0};
  std::atomic<uint64_t> load_count_{0};
};

}  // namespace keelson::sql
