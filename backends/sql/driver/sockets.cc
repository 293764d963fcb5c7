#include "backends/sql/driver/sockets.h"

#include <poll.h>
#include <sys/ioctl.h>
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

std::optional<std::string> peek_socket(int socket, int wanted, base::Duration timeout) {
  constexpr int kAnyByte = 1;
  setsockopt(socket, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof wanted);
  const bool ready = poll_socket(socket, false, timeout);
  setsockopt(socket, SOL_SOCKET, SO_RCVLOWAT, &kAnyByte, sizeof kAnyByte);
  if (!ready) return std::nullopt;

  int available = 0;
  if (ioctl(socket, FIONREAD, &available) != 0 || available == 0) return "";
  std::string bytes(static_cast<size_t>(available), '\0');
  const ssize_t size = recv(socket, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  bytes.resize(size > 0 ? static_cast<size_t>(size) : 0);
  return bytes;
}

}  // namespace keelson::sql
