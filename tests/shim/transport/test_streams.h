// Both ends of streamed HTTP exchanges, as tests need them: a server's handlers and a client.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "api/base/http_client.h"

namespace keelson::transport {

// What one end hears, and what it has to say. Its receiver may end before it.
class End : public std::enable_shared_from_this<End> {
 public:
  // Waits up to 10 s.
  bool wait(const std::function<bool()>& until);
  bool wait_end() {
    return wait([this] { return ended; });
  }
  size_t bytes() const;  // heard so far
  // Holds what comes back from now on, or lets it go on.
  void pause(bool on);

  std::unique_ptr<base::HttpReceiver> receiver(std::shared_ptr<base::HttpSender> to);

  std::shared_ptr<base::HttpSender> sender;

  // Guarded by the mutex that wait() holds while it asks.
  base::HttpResponse head;
  std::string body;
  size_t count = 0, largest = 0;  // bytes of all pieces, of one
  int writable = 0;
  bool keeps = true;  // collects `body`
  bool has_head = false, whole = false, ended = false;
  std::string error;

 private:
  friend class EndReceiver;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool paused_ = false, held_ = false;  // held_: on_data() said false
};

// Requests below /stream/ are taken in pieces; the tests' part in each is in `ends`.
//
// /stream/echo    each piece back, as back-pressure allows
// /stream/sink    answers how many bytes it was, when it was all
// /stream/open    a head at once; the rest is up to the test
// /stream/hand    all of it is up to the test
// /stream/refuse  409 and a word at once, whatever comes
// /stream/stop    cancels the exchange, and ends all calls in the same turn of the I/O loop
// /stream/flood?N N times 64 KiB, as back-pressure allows
class TestStreams {
 public:
  base::HttpStreamRoutes routes();
  // The `n`-th exchange that has begun; waits for it.
  std::shared_ptr<End> end(size_t n = 0);
  std::atomic<size_t> most_queued{0};
  std::atomic<bool> pauses{false};  // every new exchange

 private:
  std::unique_ptr<base::HttpReceiver> open(const base::HttpRequest& head,
                                           const std::shared_ptr<base::HttpAnswer>& answer);
  std::mutex mutex_;
  std::condition_variable begun_;
  std::vector<std::shared_ptr<End>> ends_;
};

// Begins an exchange whose answer goes to the end that is returned.
std::shared_ptr<End> open(base::HttpClient& client, base::HttpAsk ask);
base::HttpAsk ask_for(uint16_t port, const std::string& method, const std::string& path,
                      std::string body = {});
// A whole answer.
base::HttpResult ask(base::HttpClient& client, base::HttpAsk ask, size_t most = 1 << 20);

}  // namespace keelson::transport
