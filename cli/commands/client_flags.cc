#include "cli/commands/client_flags.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "api/base/utf8.h"
#include "api/model/errors.h"
#include "shim/client/call_status.h"

namespace keelson::cli {

namespace {

std::string variable_of(const std::string& prefix, std::string flag) {
  std::ranges::replace(flag, '-', '_');
  return prefix + absl::AsciiStrToUpper(flag);
}

// etcdctl's rules: a token wins, and with a separate password the user's name may contain colons.
absl::Status set_credentials(const client::Credentials& given, ClientFlags& out) {
  if (!given.token.empty() || given.user.empty()) {
    out.credentials.token = given.token;
    return absl::OkStatus();
  }
  if (!base::is_utf8(given.user) || !base::is_utf8(given.password)) {
    return usage_error("the user name or password contains invalid UTF-8");
  }
  out.credentials = given;
  if (!given.password.empty()) return absl::OkStatus();
  const size_t colon = given.user.find(':');
  out.prompt = colon == std::string::npos;
  if (!out.prompt) out.credentials = {given.user.substr(0, colon), given.user.substr(colon + 1)};
  return absl::OkStatus();
}

}  // namespace

std::string ClientFlags::with_scheme(const std::string& endpoint) const {
  if (endpoint.find("://") != std::string::npos) return endpoint;
  return (tls.ca_file.empty() && tls.cert_file.empty() ? "http://" : "https://") + endpoint;
}

absl::StatusOr<client::Target> ClientFlags::target(const std::string& endpoint) const {
  KEELSON_ASSIGN_OR_RETURN(client::Target out, client::parse_target(with_scheme(endpoint), tls));
  out.credentials = credentials;
  return out;
}

absl::StatusOr<ClientFlags> parse_client_flags(const FlagValues& flags,
                                               const Environment& environment, bool calls_server) {
  const auto value = [&](const std::string& name) {
    if (flags.is_set(name) || !calls_server) return flags.text(name);
    return environment(variable_of("ETCDCTL_", name));
  };
  ClientFlags out;
  out.tls = {value("cacert"), value("cert"), value("key")};
  if (!calls_server) return out;
  KEELSON_RETURN_IF_ERROR(
      set_credentials({value("user"), value("password"), value("auth-jwt-token")}, out));
  return out;
}

absl::StatusOr<ClientFlags> parse_destination_flags(const FlagValues& flags,
                                                    const Environment& environment,
                                                    const ClientFlags& source) {
  const auto value_or = [&](const std::string& name, const std::string& fallback) {
    return flags.is_set(name) ? flags.text(name) : fallback;
  };
  const auto value = [&](const std::string& name) {
    return value_or(name, environment(variable_of("KEELSON_MIGRATE_", name)));
  };
  ClientFlags out;
  out.tls = {value_or("to-cacert", source.tls.ca_file), value_or("to-cert", source.tls.cert_file),
             value_or("to-key", source.tls.key_file)};
  KEELSON_RETURN_IF_ERROR(check_key_pair(flags, out.tls, "to-"));
  client::Credentials given{value("to-user"), value("to-password"), value("to-auth-jwt-token")};
  if (given.user.empty() && !given.password.empty()) given.user = source.credentials.user;
  KEELSON_RETURN_IF_ERROR(set_credentials(given, out));
  return out;
}

absl::Status check_key_pair(const FlagValues& flags, const client::ClientFiles& tls,
                            const std::string& prefix) {
  const bool given = flags.is_set(prefix + "cert") || flags.is_set(prefix + "key");
  if (!given || tls.cert_file.empty() == tls.key_file.empty()) return absl::OkStatus();
  return usage_error("--" + prefix + "cert and --" + prefix + "key must be set together");
}

std::string credentials_hint(const absl::Status& status) {
  using enum model::Error;
  if (client::is_etcd_error(status, {kInvalidAuthToken, kAuthOldRevision})) {
    return "The token has expired or is outdated. Pass a new one, or --user to log in as needed.";
  }
  if (client::is_etcd_error(status, {kUserEmpty, kUserNotFound, kPermissionDenied, kAuthFailed})) {
    return "This command needs a user with the root role. Check --user or ETCDCTL_USER, and "
           "--to-user for the destination of a live migration.";
  }
  return "";
}

}  // namespace keelson::cli
