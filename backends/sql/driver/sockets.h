// The sockets of a database's connections. Client libraries wait for ever for a frozen server, so
// another thread has to be able to break them.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/base/waiter.h"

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

// A connection without a response for this long asks the server, over another one, whether it runs
// the statement. It is longer than the log takes to leave a database that is silent on all of them.
inline constexpr base::Duration kProbeInterval = std::chrono::seconds(15);
// For a response that was on its way during the probe.
inline constexpr base::Duration kResponseGrace = std::chrono::seconds(2);

// Waits until `socket` can be read, or with `sending` also written. False after `timeout`.
bool poll_socket(int socket, bool sending, base::Duration timeout);

// Waits until a TCP socket has `wanted` unread bytes, or has failed or been closed. Returns all its
// bytes, which stay unread, as does its error. None after `timeout`.
std::optional<std::string> peek_socket(int socket, int wanted, base::Duration timeout);

// Runs `work` on another thread. If that takes longer than `timeout`, it calls `close`, which must
// make `work` return, and fails with DeadlineExceeded.
template <class Work, class Close>
std::invoke_result_t<Work> run_with_timeout(base::Threads& threads, base::Duration timeout,
                                            const Work& work, const Close& close) {
  using Result = std::invoke_result_t<Work>;
  base::Done<Result> done;
  std::unique_ptr<base::Thread> thread;
  std::optional<Result> result = base::Waiter().get<Result>(timeout, [&](auto callback) {
    done = std::move(callback);
    thread = threads.start("sql-query", [&] { std::move(done)(work()); });
  });
  if (result) return *std::move(result);
  close();
  return absl::DeadlineExceededError("the database is not responding");
}

}  // namespace keelson::sql
