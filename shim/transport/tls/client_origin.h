// Whether a client comes from where its certificate says, as etcd asks of members: from one of the
// certificate's addresses, or from a host that has one of its names. A certificate without either
// is for every place.
#pragma once

#include <openssl/x509.h>

#include <functional>
#include <optional>
#include <string>

#include "api/base/executor.h"

namespace keelson::transport {

// Thread-safe. Names are looked up one after the other on a thread, which the first one starts.
// The destructor waits for the lookup under way. Those that wait get no verdict.
class ClientOrigins {
 public:
  // "" or why the client is refused.
  using Verdict = std::function<void(const std::string& wrong)>;

  ClientOrigins(base::Threads& threads, const base::Clock& clock);

  // `peer` is "host:port". The verdict, or none if a name has to be looked up: then `later` is
  // called on another thread.
  std::optional<std::string> check(const X509* certificate, const std::string& peer, Verdict later);

 private:
  base::Executor lookups_;
};

}  // namespace keelson::transport
