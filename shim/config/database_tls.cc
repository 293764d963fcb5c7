#include "shim/config/database_tls.h"

#include <libpq-fe.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string_view>

#include "api/base/url.h"
#include "shim/config/conninfo.h"
#include "shim/config/text.h"
#include "shim/config/url.h"

namespace keelson::config {

namespace {

using LibpqParameters = std::map<std::string, std::string>;

// Only a connection object adds those of the environment and a service file. The invalid option
// stops it before the network.
LibpqParameters effective_parameters(const std::string& url) {
  const char* const keywords[] = {"dbname", "target_session_attrs", nullptr};
  const char* const values[] = {url.c_str(), "none", nullptr};
  const std::unique_ptr<PGconn, decltype(&PQfinish)> unconnected(
      PQconnectStartParams(keywords, values, /*expand_dbname=*/1), &PQfinish);
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfo(unconnected.get()), &PQconninfoFree);
  LibpqParameters out;
  if (options == nullptr) return out;
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->val != nullptr) out[option->keyword] = option->val;
  }
  return out;
}

// An empty host is libpq's default socket.
bool is_on_this_machine(std::string_view host) {
  const bool is_socket = host.empty() || host.starts_with('/') || host.starts_with('@');
  return is_socket || is_loopback_host(std::string(host));
}

// libpq connects to a server's hostaddr, and to its host only if it has none.
bool has_remote_server(LibpqParameters& parameters) {
  const auto hosts = split(parameters["host"], ',');
  const auto addresses = split(parameters["hostaddr"], ',');
  for (size_t i = 0; i < std::max(hosts.size(), addresses.size()); ++i) {
    std::string_view server = i < addresses.size() ? addresses[i] : "";
    if (server.empty() && i < hosts.size()) server = hosts[i];
    if (!is_on_this_machine(server)) return true;
  }
  return false;
}

// A URI stays one, because the backend keeps a misread password out of its errors only then.
std::string with_parameter(const std::string& url, const std::string& parameter) {
  if (!is_postgres_uri(url)) return parameter + " " + url;
  std::string_view rest = url;
  base::take_url_scheme(rest);
  // The password may have a question mark.
  const size_t end_of_user = rest.find_first_of("@/");
  if (end_of_user != std::string_view::npos && rest[end_of_user] == '@')
    rest.remove_prefix(end_of_user);
  const size_t query = rest.find('?');
  if (query == std::string_view::npos) return url + "?" + parameter;
  const bool needs_separator = query + 1 < rest.size() && !rest.ends_with('&');
  return url + (needs_separator ? "&" : "") + parameter;
}

}  // namespace

std::string with_tls_off_loopback(const std::string& url) {
  LibpqParameters written;
  if (!read_conninfo(url, written).empty() || written.contains("sslmode")) return url;
  LibpqParameters effective = effective_parameters(url);
  // Any other mode is the operator's choice, and may be stricter.
  const bool has_default_mode = effective["sslmode"] == "prefer";
  if (!has_default_mode || !has_remote_server(effective)) return url;
  return with_parameter(url, "sslmode=require");
}

base::MysqlDsn with_tls_off_loopback(base::MysqlDsn dsn) {
  using Tls = base::MysqlDsn::Tls;
  const auto is_remote = [](const base::MysqlDsn::Server& server) {
    return server.port != 0 && !is_loopback_host(server.host);
  };
  const bool has_default_mode = !dsn.url_sets_tls && dsn.tls == Tls::kPreferred;
  if (has_default_mode && std::ranges::any_of(dsn.servers, is_remote)) dsn.tls = Tls::kUnverified;
  return dsn;
}

}  // namespace keelson::config
