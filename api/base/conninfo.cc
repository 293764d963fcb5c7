#include "api/base/conninfo.h"

#include <utility>

namespace keelson::base {
namespace {

// The quoted parameter name in `message`, or "" if it could be part of a badly escaped password.
std::string_view safe_parameter_name(std::string_view conninfo, std::string_view message) {
  constexpr size_t kNotFound = std::string_view::npos;
  const size_t begin = message.find('"') + 1;
  const std::string_view name = message.substr(begin, message.rfind('"') - begin);
  const size_t first = conninfo.find(name);
  const bool safe = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == kNotFound &&
                    first != kNotFound && conninfo.find('@', first) == kNotFound &&
                    conninfo.find("password") >= conninfo.rfind(name);
  return safe ? name : "";
}

}  // namespace

std::string describe_conninfo_error(std::string_view conninfo, std::string_view libpq_message) {
  if (libpq_message.starts_with("invalid connection option \"") ||
      libpq_message.starts_with("invalid URI query parameter: \"")) {
    const std::string name(safe_parameter_name(conninfo, libpq_message));
    return "unknown connection parameter " +
           (name.empty() ? "(not shown: it may be part of the password)" : '"' + name + '"');
  }
  constexpr std::string_view kBadQuery = "each URI query parameter must be name=value";
  constexpr std::string_view kBadIpv6 = "invalid IPv6 address in the URI";
  constexpr std::pair<std::string_view, std::string_view> kByPrefix[] = {
      {"unterminated quoted string", "a quoted value has no closing quote"},
      {"invalid percent-encoded token", "invalid percent-encoding in the URI; write % as %25"},
      {"forbidden value %00", "%00 is not allowed in the URI"},
      {"missing key/value separator", kBadQuery},
      {"extra key/value separator", kBadQuery},
      {"end of string reached", kBadIpv6},
      {"IPv6 host address", kBadIpv6},
      {"unexpected character", kBadIpv6}};
  for (const auto& [prefix, description] : kByPrefix) {
    if (libpq_message.starts_with(prefix)) return std::string(description);
  }
  return "expected a postgres:// URI or keyword=value pairs (host=... port=... dbname=...)";
}

std::string describe_malformed_address(std::string_view keyword, std::string_view value) {
  const std::string_view first = value.substr(0, value.find(','));
  const bool port =
      keyword == "port" && first.find_first_not_of("0123456789+ \t\r\n") != std::string_view::npos;
  // Unix sockets start with / or @.
  const bool host =
      keyword == "host" && !first.starts_with('/') && first.find('@', 1) != std::string_view::npos;
  if (!port && !host) return "";
  return "malformed " + std::string(keyword) +
         "; in a URI, percent-encode special characters in the user name and password";
}

}  // namespace keelson::base
