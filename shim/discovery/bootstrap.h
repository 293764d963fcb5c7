// Determines the initial members of a cluster from --initial-cluster or the --discovery-* flags.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "api/base/log.h"
#include "shim/config/config.h"

namespace keelson::discovery {

struct LocalMember {
  bool initialized = false;  // its data directory already has a log
  std::vector<std::string> peer_urls;
  // Derives a member ID from peer URLs and a cluster token.
  std::function<MemberId(const std::vector<std::string>&, const std::string&)> make_id;
};

struct Bootstrap {
  std::vector<config::InitialMember> members;  // empty if only the log can tell
  std::vector<config::InitialMember> listed;   // by the flags, even if the log overrules them
  bool joins = false;                          // the members are a running cluster
  std::vector<std::string> peer_urls;  // this member's; at a first start, as spelled in `members`
  std::string cluster_token;
  std::string peer_server_name;  // expected in the peers' certificates; "" means their hosts
};

// At a first start, blocks until discovery is complete and this member's names resolve. Fails if
// discovery does, or if the initial cluster lacks this member with its own addresses.
absl::StatusOr<Bootstrap> bootstrap(config::Config config, const LocalMember& self,
                                    base::Logger& logger);

}  // namespace keelson::discovery
