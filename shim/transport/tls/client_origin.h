// Whether a client comes from where its certificate says, as etcd asks of members: from one of the
// certificate's addresses, or from a host that has one of its names. A certificate without either
// is for every place.
#pragma once

#include <openssl/x509.h>

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::transport {

// Thread-safe. Names are looked up one after the other on a thread, which the first one starts.
class ClientOrigins {
 public:
  // "" or why the client is refused.
  using Verdict = std::function<void(const std::string& wrong)>;

  explicit ClientOrigins(base::Threads& threads) : threads_(threads) {}
  // Waits for the lookup under way. Those that wait get no verdict.
  ~ClientOrigins();
  ClientOrigins(const ClientOrigins&) = delete;
  ClientOrigins& operator=(const ClientOrigins&) = delete;

  // `peer` is "host:port". The verdict, or none if a name has to be looked up: then `later` is
  // called on another thread.
  std::optional<std::string> check(const X509* certificate, const std::string& peer, Verdict later);

 private:
  struct Question {
    std::string address;
    std::vector<std::string> names;
    Verdict verdict;
  };
  void run();

  base::Threads& threads_;
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<Question> questions_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<base::Thread> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::transport
