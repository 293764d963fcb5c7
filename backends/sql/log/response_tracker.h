// When the database last responded to the log thread. Progress::last_contact() counts only
// responses about the log from a verified server, so it stands still while a new server is checked.
#pragma once

#include <atomic>
#include <memory>

#include "api/base/clock.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// Thread-safe. Must outlive the sessions that it tracks.
class ResponseTracker {
 public:
  explicit ResponseTracker(const base::Clock& clock) : clock_(clock) {}

  // Returns a session that notes each response to a statement, including errors of the server.
  std::unique_ptr<Session> track(std::unique_ptr<Session> session);
  void note_response() { last_response_ = clock_.now().since_start; }
  base::MonotonicTime last_response() const { return {last_response_.load()}; }

 private:
  const base::Clock& clock_;
  std::atomic<base::Duration> last_response_{base::Duration(0)};
};

}  // namespace keelson::sql
