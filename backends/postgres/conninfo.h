// What libpq is told beside the operator's URL.
#pragma once

#include <libpq-fe.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::postgres {

// Converts a URI or keyword=value string to keyword=value form, and adds the timeouts and
// keepalives that it does not set. InvalidArgument, without the password, if it is malformed. Pure.
absl::StatusOr<std::string> make_conninfo(const std::string& url);

// With an unescaped @ or / in a URI's password, libpq takes the rest of it for other parameters,
// which connection errors quote. If `url` can be read that way, returns `error` without them.
std::string redact_connect_error(const std::string& url, std::string error);

// One of several servers that a text names.
struct ServerInfo {
  std::string name;  // host:port
  std::string conninfo;
  std::string host_name = "";  // what libpq would look up; "" with a socket or `hostaddr`
};
// The same options for each of their servers alone, in their order; none if there is only one.
// `options` end with one that has no keyword. Pure.
std::vector<ServerInfo> each_server(const PQconninfoOption* options);
// Likewise, with the hosts of the environment or a service file, and for servers in any role.
// Sets `host_name`. If there is only one server, it is returned too, and has no `name`.
std::vector<ServerInfo> find_servers(const std::string& conninfo);

}  // namespace keelson::postgres
