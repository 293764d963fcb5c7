// The sockets of a database's connections. Client libraries wait for ever for a frozen server, so
// another thread has to be able to break them.
#pragma once

#include <set>

#include "api/base/mutex.h"

namespace keelson::sql {

// Thread-safe.
class Sockets {
 public:
  // REQUIRES: all sockets have been removed.
  ~Sockets();

  // Returns a handle for remove(), or -1 if the connection must not be used. It is a duplicate of
  // `socket`, because a library closes its own descriptor whenever a connection fails.
  int add(int socket);
  void remove(int handle);
  // Shuts all sockets down.
  void interrupt();
  // Likewise, and makes add() fail from now on.
  void close();
  bool closed() const;

 private:
  mutable base::Mutex mutex_;
  std::set<int> open_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::sql
