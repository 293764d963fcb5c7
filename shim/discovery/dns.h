// What the DNS says about services and hosts. Blocks as the system's resolver does: some seconds
// for a name server that does not answer.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::discovery {

struct Service {
  std::string host;  // without the dot at the end
  uint16_t port = 0;
};

// The SRV records of a name such as _etcd-server._tcp.example.com, by priority. `local_server`: the
// port of a name server at 127.0.0.1 that is asked in place of the system's; 0: none. Unavailable
// if there is no record.
absl::StatusOr<std::vector<Service>> find_services(const std::string& name, uint16_t local_server);

// The host's first address, with the port: "10.0.0.1:2380". Unavailable if it does not resolve.
absl::StatusOr<std::string> find_address(const std::string& host, uint16_t port);

}  // namespace keelson::discovery
