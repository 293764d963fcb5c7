#include "backends/postgres/conninfo.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/base/conninfo.h"

namespace keelson::postgres {

namespace {

using ConninfoParameter = std::pair<std::string_view, std::string_view>;
using Options = std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)>;

// Seconds and, for tcp_user_timeout, milliseconds: a server that vanished is noticed within ten
// seconds, whether data is under way or not.
constexpr std::array<ConninfoParameter, 7> kSettings = {{{"application_name", "keelson"},
                                                         {"client_encoding", "UTF8"},
                                                         {"connect_timeout", "5"},
                                                         {"keepalives_idle", "4"},
                                                         {"keepalives_interval", "2"},
                                                         {"keepalives_count", "3"},
                                                         {"tcp_user_timeout", "10000"}}};

std::string_view default_of(std::string_view name) {
  for (const auto& [known, value] : kSettings) {
    if (known == name) return value;
  }
  return {};
}

bool has_ambiguous_password(std::string_view url) {
  if (!url.starts_with("postgres://") && !url.starts_with("postgresql://")) return false;
  url.remove_prefix(url.find("://") + 3);
  const size_t last_at = url.rfind('@');
  return last_at != std::string_view::npos && url.find(':') < last_at &&
         url.find_first_of("@/") < last_at;
}

// With those of the environment or a service file. Only a connection object resolves them. The
// invalid option stops it before the network.
Options with_defaults(const std::string& conninfo) {
  const std::unique_ptr<PGconn, decltype(&PQfinish)> unconnected(
      PQconnectStart((conninfo + " target_session_attrs=none").c_str()), &PQfinish);
  return {PQconninfo(unconnected.get()), &PQconninfoFree};
}

std::string host_name_of(const std::string& conninfo) {
  const Options options = with_defaults(conninfo);
  if (options == nullptr) return "";
  std::map<std::string_view, std::string> values;
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->val != nullptr) values[option->keyword] = option->val;
  }
  const std::string& host = values["host"];
  const bool is_socket = host.starts_with('/') || host.starts_with('@');
  return is_socket || !values["hostaddr"].empty() ? "" : host;
}

}  // namespace

std::string redact_connect_error(const std::string& url, std::string error) {
  if (!has_ambiguous_password(url)) return error;
  const Options parsed(PQconninfoParse(url.c_str(), nullptr), &PQconninfoFree);
  if (parsed == nullptr) return error;
  std::vector<std::pair<std::string, std::string>> replacements;
  for (const PQconninfoOption* option = parsed.get(); option->keyword != nullptr; ++option) {
    if (option->val == nullptr) continue;
    std::vector<std::string> parts = absl::StrSplit(option->val, ',', absl::SkipEmpty());
    if (parts.size() > 1) parts.emplace_back(option->val);
    for (const std::string& part : parts) {
      replacements.emplace_back('"' + part, "\"***");
      replacements.emplace_back("port " + part, "port ***");
    }
  }
  return absl::StrReplaceAll(error, replacements) +
         " (in a URI, write @ as %40 and / as %2F in the user name and password)";
}

absl::StatusOr<std::string> make_conninfo(const std::string& url) {
  char* error = nullptr;
  const Options parsed(PQconninfoParse(url.c_str(), &error), &PQconninfoFree);
  const std::unique_ptr<char, decltype(&PQfreemem)> owned_error(error, &PQfreemem);
  if (parsed == nullptr) {
    return absl::InvalidArgumentError(
        "invalid connection string: " +
        base::describe_conninfo_error(url, error == nullptr ? "" : error));
  }
  std::string line;
  for (const PQconninfoOption* option = parsed.get(); option->keyword != nullptr; ++option) {
    const std::string_view ours = default_of(option->keyword);
    if (option->val != nullptr) {
      const std::string wrong = base::describe_malformed_address(option->keyword, option->val);
      if (!wrong.empty()) return absl::InvalidArgumentError("invalid connection string: " + wrong);
      base::append_setting(line, option->keyword, option->val);
    } else if (!ours.empty()) {
      base::append_setting(line, option->keyword, ours);
    }
  }
  return line;
}

std::vector<ServerInfo> each_server(const PQconninfoOption* options) {
  std::map<std::string_view, std::vector<std::string>> lists = {
      {"host", {}}, {"hostaddr", {}}, {"port", {}}};
  size_t count = 1;
  std::string common;
  for (const PQconninfoOption* option = options; option->keyword != nullptr; ++option) {
    if (option->val == nullptr) continue;
    const auto list = lists.find(option->keyword);
    if (list == lists.end()) {
      base::append_setting(common, option->keyword, option->val);
    } else {
      list->second = absl::StrSplit(option->val, ',');  // an empty part stands for the default
      count = std::max(count, list->second.size());
    }
  }
  std::vector<ServerInfo> out;
  for (size_t i = 0; count > 1 && i < count; ++i) {
    ServerInfo& server = out.emplace_back(ServerInfo{"", common});
    std::map<std::string_view, std::string> own;
    for (const auto& [name, parts] : lists) {
      if (parts.empty()) continue;
      own[name] = parts[std::min(i, parts.size() - 1)];  // one port is that of all
      base::append_setting(server.conninfo, name, own[name]);
    }
    // Several addresses may share the host name of one certificate.
    const bool shared =
        !own["hostaddr"].empty() && std::ranges::count(lists["host"], own["host"]) > 1;
    server.name = own["host"].empty() || shared ? own["hostaddr"] : own["host"];
    server.name += ":" + (own["port"].empty() ? std::string("5432") : own["port"]);
  }
  return out;
}

std::vector<ServerInfo> find_servers(const std::string& conninfo) {
  std::vector<ServerInfo> servers;
  if (const Options options = with_defaults(conninfo)) servers = each_server(options.get());
  if (servers.empty()) servers.push_back({"", conninfo});
  for (ServerInfo& server : servers) {
    server.host_name = host_name_of(server.conninfo);
    base::append_setting(server.conninfo, "target_session_attrs", "any");
  }
  return servers;
}

}  // namespace keelson::postgres
