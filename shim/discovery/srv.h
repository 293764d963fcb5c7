// The members of a new cluster by the SRV records of a domain (--discovery-srv):
// _etcd-server-ssl._tcp.DOMAIN for those with TLS, _etcd-server._tcp.DOMAIN for those without.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/base/log.h"
#include "shim/discovery/resolver.h"

namespace keelson::discovery {

struct SrvQuestion {
  std::string domain;
  std::string suffix = {};             // --discovery-srv-name: _etcd-server-NAME._tcp.DOMAIN
  std::string name;                    // of this member
  std::vector<std::string> peer_urls;  // by whose addresses it finds itself among the records
  uint16_t local_server = 0;           // as find_services() has it
  ResolverOptions resolver = {};       // of the hosts
};

// Returns a value for --initial-cluster. SRV records have no member names, so the other members are
// called 0, 1 and so on. Blocks. Fails if no record is usable, or none is this member's.
absl::StatusOr<std::string> cluster_by_srv(const SrvQuestion& question, base::Logger& logger);

}  // namespace keelson::discovery
