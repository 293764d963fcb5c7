#include "shim/main/discover.h"

#include <string>
#include <vector>

#include "api/base/status.h"
#include "backends/native/startup/member_id.h"
#include "shim/discovery/bootstrap.h"

namespace keelson::main {

absl::Status discover(base::Digests& digests, base::Logger& logger, Startup& out) {
  const auto make_id = [&](const std::vector<std::string>& urls, const std::string& token) {
    return native::bootstrap_member_id(urls, token, digests);
  };
  const discovery::LocalMember self{out.initialized, out.peer_urls, make_id};
  KEELSON_ASSIGN_OR_RETURN(const discovery::Bootstrap found,
                           discovery::bootstrap(out.config, self, logger));
  for (const config::InitialMember& member : found.members) {
    out.initial_members.push_back({{}, member.name, member.peer_urls, {}, false});
  }
  for (const config::InitialMember& member : found.listed)
    out.listed_peers.push_back(member.peer_urls);
  out.joins = found.joins;
  out.peer_urls = found.peer_urls;
  out.config.cluster_token = found.cluster_token;
  out.config.peer_tls.server_name = found.peer_server_name;
  return absl::OkStatus();
}

}  // namespace keelson::main
