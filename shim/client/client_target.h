// The address and credentials of a gRPC server that this process calls.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"

namespace keelson::client {

// etcdctl's --cacert, --cert and --key. Without a CA file the system's root CAs are trusted.
struct ClientFiles {
  std::string ca_file, cert_file, key_file;
};

// As in etcd's client, a token takes precedence, and a user without a password is ignored.
struct Credentials {
  std::string user = {}, password = {};
  std::string token = {};              // sent as it is, and never renewed
  std::string fallback_password = {};  // tried if the server rejects `password`

  bool can_log_in() const { return token.empty() && !user.empty() && !password.empty(); }
};

struct Target {
  std::string host, port;
  // Replaces host and port: a path, or "@" and the name of an abstract socket. Plaintext only.
  std::string unix_path;
  bool tls = false;
  ClientFiles files;
  std::string server_name;  // expected in the server's certificate; "" means the host
  bool verify = true;       // false accepts any certificate
  Credentials credentials;
  // For each address of the host, including the TLS and HTTP/2 handshakes.
  base::Duration connect_timeout = std::chrono::seconds(10);

  // "host:port", "[IPv6]:port" or the socket's path.
  std::string address() const;
};

// Accepts http://host:port, https://host:port and host:port (plaintext), or fails with
// InvalidArgument. The error does not repeat `endpoint`.
absl::StatusOr<Target> parse_target(std::string_view endpoint, const ClientFiles& files);

}  // namespace keelson::client
