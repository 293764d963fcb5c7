// Addresses of hosts. The system's way to find them blocks, so it has threads of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "api/base/socket_address.h"
#include "api/base/threads.h"

namespace keelson::transport {

using base::SocketAddress;

// `ip` with port 0. The family is AF_UNSPEC if it is not an IP address. Never blocks.
SocketAddress numeric_address(const std::string& ip);

// Thread-safe. A host that is slow to be found, for want of its name server, holds up no other.
class Names {
 public:
  using Found = std::function<void(const absl::StatusOr<std::vector<SocketAddress>>&)>;

  explicit Names(base::Threads& threads) : threads_(threads) {}
  // Waits for the lookups under way.
  ~Names() = default;

  // `found` runs once: before this returns if `host` is an IP address, else on a thread of the
  // lookup's. Who asks for a host that is being looked up gets the same answer.
  void find(const std::string& host, uint16_t port, Found found);

 private:
  struct Lookup {
    std::vector<Found> waiting;  // empty: it is over
    std::unique_ptr<base::Thread> thread;
  };

  void run(const std::string& host, uint16_t port, Lookup& lookup);

  base::Threads& threads_;
  std::mutex mutex_;
  std::map<std::pair<std::string, uint16_t>, Lookup> lookups_;  // guarded by mutex_
};

}  // namespace keelson::transport
