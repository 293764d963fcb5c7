#include "backends/sql/log/notification_loop.h"

#include <utility>

namespace keelson::sql {

namespace {
constexpr base::Duration kWaitInterval = std::chrono::milliseconds(500);
}

void NotificationLoop::start() {
  thread_ = env_.threads.start("sql-listen", [this] { run(); });
}

void NotificationLoop::run() {
  std::unique_ptr<Session> session;
  int64_t process = 0;
  while (!waiter_.stopped()) {
    // A former primary may keep the connection up.
    const int64_t current = progress_.server_process();
    if (std::exchange(process, current) != current) session.reset();
    // Notifications from before a new connection are lost, so it counts as one.
    absl::StatusOr<Notifications> received = Notifications{.appended = true};
    if (session == nullptr) {
      session = env_.database.connect({.listen = true}).value_or(nullptr);
    } else if (!session->renew_if_expired()) {
      received = session->wait_for_notifications(kWaitInterval, env_.instance);
    }
    // After a failover, the log thread must soon confirm that nothing was lost.
    if (!received.ok()) queue_.request({.read = true});
    if (session == nullptr || !received.ok()) {
      session.reset();
      waiter_.sleep(kWaitInterval);
      continue;
    }
    if (received->appended) queue_.request({.read = true});
    if (received->joined) registry_.on_announcement();
  }
}

}  // namespace keelson::sql
