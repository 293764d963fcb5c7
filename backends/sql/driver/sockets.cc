#include "backends/sql/driver/sockets.h"

#include <sys/socket.h>
#include <unistd.h>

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

}  // namespace keelson::sql
