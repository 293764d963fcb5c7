// etcdctl's TLS and credential flags and their variables, for every command that calls a server.
// No I/O. No error contains a user name, password or token.
#pragma once

#include <functional>
#include <string>

#include "cli/commands/flags.h"
#include "shim/client/client_target.h"

namespace keelson::cli {

// Returns the value of an environment variable, or "".
using Environment = std::function<std::string(const std::string& name)>;

struct ClientFlags {
  client::ClientFiles tls;
  client::Credentials credentials;
  bool prompt = false;  // the password is still to be read: see password_prompt.h

  // Makes a URL of HOST:PORT. As for etcdctl, that is https if there are TLS files.
  std::string with_scheme(const std::string& endpoint) const;
  // Fails like client::parse_target().
  absl::StatusOr<client::Target> target(const std::string& endpoint) const;
};

// Parses --cacert, --cert, --key, --user, --password and --auth-jwt-token, or fails with a usage
// error. If `calls_server`, a missing flag is read from its ETCDCTL_* variable. etcdctl rejects a
// flag whose variable is set too; here the flag wins, as it did before the variables were read.
absl::StatusOr<ClientFlags> parse_client_flags(const FlagValues& flags,
                                               const Environment& environment, bool calls_server);

// Parses the same flags with the prefix "to-", and KEELSON_MIGRATE_TO_* for credentials. TLS files
// and the user of --to-password default to those of `source`.
absl::StatusOr<ClientFlags> parse_destination_flags(const FlagValues& flags,
                                                    const Environment& environment,
                                                    const ClientFlags& source);

// A usage error if the command line leaves `tls` with only one of certificate and key. A stray
// variable is no error before a TLS connection needs it.
absl::Status check_key_pair(const FlagValues& flags, const client::ClientFiles& tls,
                            const std::string& prefix = "");

// What to do about a server's authentication or permission error; "" for any other status.
std::string credentials_hint(const absl::Status& status);

}  // namespace keelson::cli
