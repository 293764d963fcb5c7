// How far the log thread has read, and from which server, for the other threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/sql/choice/position_file.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// The server on which HistoryGuard has checked the history. Statements must reach no other.
struct VerifiedServer {
  ServerIdentity identity;
  std::string address;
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

  // Whether the log thread has a connection to that server.
  bool connected() const { return connected_; }
  void set_connected(bool connected) { connected_ = connected; }
  // Whether that connection was read-only when the log thread last read the head.
  bool read_only() const { return read_only_; }
  void set_read_only(bool read_only) { read_only_ = read_only; }
  // Whether another server may have taken over, so that nothing must be served from that one.
  bool superseded() const { return superseded_; }
  void set_superseded(bool superseded) { superseded_ = superseded; }
  // There is a sign that the roles of the servers have changed.
  void request_survey() { survey_requested_ = true; }
  bool take_survey_request() { return survey_requested_.exchange(false); }

  Memory memory() const {
    const base::Lock lock(mutex_);
    return memory_;
  }
  template <class Change>
  void change_memory(const Change& change) {
    const base::Lock lock(mutex_);
    change(memory_);
  }
  // ServerRecord::bumped, as of this instance's state.
  int64_t bumped() const { return bumped_; }
  void set_bumped(int64_t bumped) { bumped_ = bumped; }
  // None while a bump is due: the earlier position is then the evidence for it.
  std::optional<SavedPosition> position_to_save() const {
    const base::Lock lock(mutex_);
    if (!server_.writable) return std::nullopt;
    return SavedPosition{memory_, position_, bumped_};
  }

  // When that server last responded to the log thread or a barrier.
  base::MonotonicTime last_contact() const {
    const base::Lock lock(mutex_);
    return last_contact_;
  }
  bool is_silent(base::MonotonicTime now) const {
    return now - last_contact() > std::chrono::seconds(2);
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
  Memory memory_ ABSL_GUARDED_BY(mutex_);
  std::atomic<int64_t> server_process_{0}, bumped_{0};
  std::atomic<bool> connected_{false}, read_only_{false}, superseded_{false},
      survey_requested_{false};
  std::atomic<uint64_t> load_count_{0};
};

}  // namespace keelson::sql
