#include "shim/transport/io/reverse_lookup.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <fstream>
#include <sstream>

namespace keelson::transport {
namespace {

// 4 bytes for IPv4, mapped or not, 16 for IPv6, none for other text. A zone is ignored.
std::vector<unsigned char> address_bytes(const std::string& text) {
  const std::string bare = text.substr(0, text.find('%'));
  in6_addr address{};
  unsigned char* bytes = address.s6_addr;
  if (inet_pton(AF_INET, bare.c_str(), bytes) == 1) return {bytes, bytes + 4};
  if (inet_pton(AF_INET6, bare.c_str(), bytes) != 1) return {};
  return {bytes + (IN6_IS_ADDR_V4MAPPED(&address) ? 12 : 0), bytes + 16};
}

std::vector<std::string> names_in_dns(const std::string& address) {
  const std::string query = ptr_query_name(address);
  struct __res_state resolver = {};
  if (query.empty() || res_ninit(&resolver) != 0) return {};
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size =
      res_nquery(&resolver, query.c_str(), ns_c_in, ns_t_ptr, response.data(), NS_MAXMSG);
  res_nclose(&resolver);
  response.resize(static_cast<size_t>(std::clamp(size, 0, NS_MAXMSG)));
  return names_in_ptr_response(response);
}

}  // namespace

std::vector<std::string> reverse_lookup(const std::string& address) {
  std::ifstream hosts("/etc/hosts");
  std::vector<std::string> names = names_in_hosts(hosts, address);
  if (names.empty()) names = names_in_dns(address);
  return names;
}

std::vector<std::string> names_in_hosts(std::istream& hosts, const std::string& address) {
  const std::vector<unsigned char> wanted = address_bytes(address);
  std::vector<std::string> names;
  for (std::string line; !wanted.empty() && std::getline(hosts, line);) {
    std::istringstream fields(line.substr(0, line.find('#')));
    std::string field;
    if (!(fields >> field) || address_bytes(field) != wanted) continue;
    while (fields >> field) {
      if (field.ends_with('.')) field.pop_back();
      names.push_back(field);
    }
  }
  return names;
}

std::string ptr_query_name(const std::string& address) {
  constexpr char kHex[] = "0123456789abcdef";
  std::vector<unsigned char> bytes = address_bytes(address);
  if (bytes.empty()) return "";
  std::ranges::reverse(bytes);
  const bool ipv4 = bytes.size() == 4;
  std::string name;
  for (const unsigned char byte : bytes) {
    name += ipv4 ? std::to_string(byte) : std::string{kHex[byte & 15], '.', kHex[byte >> 4]};
    name += '.';
  }
  return name + (ipv4 ? "in-addr.arpa" : "ip6.arpa");
}

std::vector<std::string> names_in_ptr_response(std::span<const unsigned char> response) {
  ns_msg message{};
  if (ns_initparse(response.data(), static_cast<int>(response.size()), &message) != 0) return {};
  std::vector<std::string> names;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0) break;
    if (ns_rr_type(record) != ns_t_ptr) continue;
    char name[NS_MAXDNAME] = "";
    const int used = dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record), name,
                               sizeof name);
    // A label may contain a dot, which must not pass for a subdomain.
    if (used > 0 && res_hnok(name) != 0) names.emplace_back(name);
  }
  return names;
}

}  // namespace keelson::transport
