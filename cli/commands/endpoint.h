// Which servers a command calls: --endpoints, --endpoint, ETCDCTL_ENDPOINTS and --cluster.
// Main thread only.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cli/commands/client_flags.h"
#include "cli/commands/flags.h"
#include "shim/client/connection.h"

namespace keelson::cli {

// The TLS flags, and with `calls_server` the credentials. May prompt for a password.
absl::StatusOr<ClientFlags> read_client_flags(const FlagValues& flags, bool calls_server);

struct Endpoint {
  std::string url;  // with a scheme
  client::Target target;
};

enum class EndpointUse {
  kReadEach,  // every server has its own answer
  kReadAny,   // the first server that responds will do, unless --cluster is given
  // A variable that was exported for another task must not choose what is changed. If it names
  // another server than the default, the command line has to name one.
  kChange,
};

// Whether the command line chooses servers.
bool has_endpoint_flag(const FlagValues& flags);

// The servers that the flags or the variable name; at least one. Errors are usage errors.
// Contacts nothing.
absl::StatusOr<std::vector<Endpoint>> parse_endpoints(const FlagValues& flags,
                                                      const ClientFlags& client_flags,
                                                      const Environment& environment,
                                                      EndpointUse use);

// For a command that changes a cluster through any one member: the first server that responds.
// May prompt for a password.
absl::StatusOr<client::Target> endpoint_target(const FlagValues& flags, EndpointUse use);

// The names of the members of the server's cluster at which none of `endpoints` responds. Empty if
// the server does not list them.
std::vector<std::string> members_not_among(const std::vector<Endpoint>& endpoints,
                                           const client::Target& server);

// Sets `output` to a table or a JSON object, as --write-out asks. It may do so and also fail.
using ServerCommand = absl::FunctionRef<absl::Status(const Endpoint& server, std::string& output)>;

// Runs `command` for each server in turn and prints the output. With --cluster or several servers,
// that is a section for each or a JSON array, and a failure at one does not stop the others.
absl::Status run_on_servers(const FlagValues& flags, const ClientFlags& client_flags,
                            EndpointUse use, ServerCommand command);

}  // namespace keelson::cli
