#include "api/base/mysql_dsn.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "api/base/duration_text.h"
#include "api/base/passwords.h"
#include "api/base/status.h"
#include "api/base/text.h"
#include "api/base/url.h"

namespace keelson::base {

namespace {

constexpr size_t kAbsent = std::string_view::npos;
constexpr uint16_t kMysqlPort = 3306;

// They configure kine's driver, and mean nothing to Keelson.
constexpr std::string_view kGoDriverOptions[] = {"allowAllFiles",
                                                 "allowCleartextPasswords",
                                                 "allowFallbackToPlaintext",
                                                 "allowNativePasswords",
                                                 "allowOldPasswords",
                                                 "charset",
                                                 "checkConnLiveness",
                                                 "clientFoundRows",
                                                 "collation",
                                                 "columnsWithAlias",
                                                 "compress",
                                                 "connectionAttributes",
                                                 "interpolateParams",
                                                 "loc",
                                                 "maxAllowedPacket",
                                                 "multiStatements",
                                                 "parseTime",
                                                 "readTimeout",
                                                 "rejectReadOnly",
                                                 "serverPubKey",
                                                 "timeTruncate",
                                                 "writeTimeout"};

absl::Status malformed_dsn(const std::string& detail) {
  return absl::InvalidArgumentError("invalid MySQL URL: " + detail);
}

absl::StatusOr<MysqlDsn::Server> parse_tcp_server(std::string_view address) {
  if (address.empty()) address = "127.0.0.1";
  if (address.starts_with('[') && address.ends_with(']'))
    return MysqlDsn::Server{std::string(address.substr(1, address.size() - 2)), kMysqlPort};
  const std::optional<HostPort> parts = split_host_port(address);
  if (!parts) return MysqlDsn::Server{std::string(address), kMysqlPort};
  uint32_t port = 0;
  if (!absl::SimpleAtoi(std::string(parts->port), &port) || port == 0 || port > UINT16_MAX)
    return malformed_dsn("a port must be a number from 1 to 65535");
  return MysqlDsn::Server{std::string(parts->host.empty() ? "127.0.0.1" : parts->host),
                          static_cast<uint16_t>(port)};
}

// Connecting would fail with an error that quotes the host, which may be part of the password.
bool is_malformed_host(std::string_view host) {
  const std::string_view ipv6 = host.substr(0, host.find('%'));
  return host.find_first_of("/&=") != kAbsent ||
         (host.find(':') != kAbsent &&
          (std::ranges::count(ipv6, ':') < 2 ||
           ipv6.find_first_not_of("0123456789abcdefABCDEF:.") != kAbsent));
}

// Returns whether the address has kine's form.
absl::StatusOr<bool> parse_address(std::string_view address, MysqlDsn& out) {
  const std::string_view network = address.substr(0, address.find('('));
  const bool kine = address.empty() || network == "tcp" || network == "tcp4" || network == "tcp6" ||
                    network == "unix";
  if (network != address && (!kine || !address.ends_with(')')))
    return malformed_dsn("the address must be HOST:PORT, tcp(HOST:PORT) or unix(PATH)");
  if (kine) {
    address.remove_prefix(network.size());
    if (!address.empty()) address = address.substr(1, address.size() - 2);
  }
  if (network == "unix") {
    out.servers.push_back({std::string(address.empty() ? "/tmp/mysql.sock" : address)});
    return true;
  }
  for (const std::string_view each : split(address, ',')) {
    KEELSON_ASSIGN_OR_RETURN(out.servers.emplace_back(), parse_tcp_server(each));
    if (is_malformed_host(out.servers.back().host)) {
      return malformed_dsn(
          "malformed host; @ must follow the password, and in a parameter, write @ as %40");
    }
  }
  return kine;
}

absl::StatusOr<MysqlDsn::Tls> parse_tls_mode(const std::string& value) {
  using enum MysqlDsn::Tls;
  if (value == "preferred") return kPreferred;
  if (value == "skip-verify") return kUnverified;
  bool on = false;
  if (absl::SimpleAtob(value, &on)) return on ? kVerified : kOff;
  return malformed_dsn("tls must be true, false, skip-verify or preferred");
}

absl::Status parse_parameters(std::string_view query, const MysqlTlsFiles& files, MysqlDsn& out) {
  std::optional<MysqlDsn::Tls> tls;
  for (const std::string_view item : split(query, '&')) {
    if (item.empty()) continue;
    const size_t equals = item.find('=');
    const std::string name(item.substr(0, equals));
    if (std::ranges::count(kGoDriverOptions, name) != 0) continue;
    if (equals == kAbsent) return malformed_dsn("parameters must have the form NAME=VALUE");
    const std::string value = unescape_uri(item.substr(equals + 1), ' ');
    if (name == "tls") {
      KEELSON_ASSIGN_OR_RETURN(tls, parse_tls_mode(value));
    } else if (name == "tls-ca" || name == "tls-cert" || name == "tls-key") {
      (name == "tls-ca" ? out.ca_file : name == "tls-cert" ? out.cert_file : out.key_file) = value;
    } else if (name == "check-replication") {
      if (!absl::SimpleAtob(value, &out.check_replication))
        return malformed_dsn("check-replication must be true or false");
    } else if (name == "timeout") {
      out.connect_timeout = parse_duration(value).value_or(Duration(0));
      if (out.connect_timeout <= Duration(0)) return malformed_dsn("timeout must be like 5s");
    } else if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == kAbsent) {
      out.variables.emplace_back(name, value);
    } else {
      return malformed_dsn(
          "a parameter must be tls, tls-ca, tls-cert, tls-key, timeout, check-replication or a "
          "session variable");
    }
  }
  if (!files.ca.empty()) out.ca_file = files.ca;
  if (!files.cert.empty()) out.cert_file = files.cert;
  if (!files.key.empty()) out.key_file = files.key;
  if (out.cert_file.empty() != out.key_file.empty())
    return malformed_dsn("a client certificate and its key must be set together");
  const bool has_files = !out.ca_file.empty() || !out.cert_file.empty();
  out.url_sets_tls = tls.has_value();
  out.tls = tls.value_or(has_files ? MysqlDsn::Tls::kVerified : MysqlDsn::Tls::kPreferred);
  if (has_files && out.tls < MysqlDsn::Tls::kUnverified)
    return malformed_dsn("with a CA or a certificate, tls must be true or skip-verify");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MysqlDsn> parse_mysql_dsn(std::string_view url, const MysqlTlsFiles& files) {
  if (take_url_scheme(url) != "mysql") return malformed_dsn("it must start with mysql://");
  if (url.empty()) {  // kine's defaults
    url = files.ca.empty() && files.cert.empty() ? "root@unix(/var/run/mysqld/mysqld.sock)/"
                                                 : "root@tcp(127.0.0.1)/";
  }
  // A password may have any character, so the text is split from its end, as kine does.
  const size_t at = url.rfind('@', url.rfind('/'));
  const std::string_view credentials = url.substr(0, at == kAbsent ? 0 : at);
  const std::string_view rest = url.substr(at == kAbsent ? 0 : at + 1);
  const std::string_view place = rest.substr(0, rest.find('?'));
  const size_t slash = place.rfind('/');
  if (slash == kAbsent || is_rest_of_password(place.substr(slash + 1), at != kAbsent))
    return malformed_dsn("the address must be followed by /DATABASE, with any @ in it as %40");

  MysqlDsn out;
  KEELSON_ASSIGN_OR_RETURN(const bool kine, parse_address(place.substr(0, slash), out));
  const size_t colon = credentials.find(':');
  out.user = credentials.substr(0, colon);
  if (colon != kAbsent) out.password = credentials.substr(colon + 1);
  if (!kine) {
    out.user = unescape_uri(out.user);
    out.password = unescape_uri(out.password);
  }
  out.database = slash + 1 == place.size() ? "kubernetes" : unescape_uri(place.substr(slash + 1));
  KEELSON_RETURN_IF_ERROR(
      parse_parameters(rest.substr(std::min(rest.size(), place.size() + 1)), files, out));
  return out;
}

}  // namespace keelson::base
