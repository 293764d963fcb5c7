#include "backends/sql/driver/sockets.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "api/base/check.h"

namespace keelson::sql {

Sockets::~Sockets() {
  KEELSON_CHECK(open_.empty(), "connections end before their database");
}

int Sockets::add(int socket) {
  const base::Lock lock(mutex_);
  const int handle = closed_ ? -1 : dup(socket);
  if (handle >= 0) open_.insert(handle);
  return handle;
}

void Sockets::remove(int handle) {
  const base::Lock lock(mutex_);
  if (open_.erase(handle) != 0) ::close(handle);
}

void Sockets::interrupt() {
  const base::Lock lock(mutex_);
  for (const int handle : open_) shutdown(handle, SHUT_RDWR);
}

void Sockets::close() {
  {
    const base::Lock lock(mutex_);
    closed_ = true;
  }
  interrupt();
}

bool Sockets::closed() const {
  const base::Lock lock(mutex_);
  return closed_;
}

bool poll_socket(int socket, bool sending, base::Duration timeout) {
  pollfd entry{socket, POLLIN, 0};
  if (sending) entry.events |= POLLOUT;
  const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  int ready = 0;
  do {
    ready = poll(&entry, 1, static_cast<int>(milliseconds));
  } while (ready < 0 && errno == EINTR);
  return ready != 0;
}

}  // namespace keelson::sql
