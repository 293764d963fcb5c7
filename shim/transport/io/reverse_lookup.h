// All host names of an IP address. getnameinfo() returns only the first, but a pod has one name for
// each Service that selects it, in any order. Thread-safe.
#pragma once

#include <istream>
#include <span>
#include <string>
#include <vector>

namespace keelson::transport {

// The names of a numeric IPv4 or IPv6 address in /etc/hosts or, if it has none there, in DNS. Empty
// on any failure. Blocks for up to the resolver's timeout.
std::vector<std::string> reverse_lookup(const std::string& address);

// --- the steps of reverse_lookup() ---

// Names and aliases on every line for `address` in a hosts file.
std::vector<std::string> names_in_hosts(std::istream& hosts, const std::string& address);
// The name under in-addr.arpa or ip6.arpa, or "" if `address` is not numeric.
std::string ptr_query_name(const std::string& address);
// The targets of the PTR records in a DNS response, without the trailing dot.
std::vector<std::string> names_in_ptr_response(std::span<const unsigned char> response);

}  // namespace keelson::transport
