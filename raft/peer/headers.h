// The HTTP headers that identify a member to its peers. Pure, thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/base/ids.h"

namespace keelson::peer {

// Term-bound proposals (core::is_term_bound()) travel on a stream whose request had this header, or
// are posted to this path. Neither reaches etcd or an earlier release that has replaced the peer.
inline constexpr char kTermBoundHeader[] = "x-keelson-term-bound";
inline constexpr char kTermBoundPath[] = "/keelson/propose";

// The local member.
struct Identity {
  MemberId self;
  ClusterId cluster;
  std::vector<std::string> peer_urls;  // as advertised
};

// The headers that etcd sends with a request to a peer.
base::Metadata identity_headers(const Identity& identity);
// Splits the value of "x-peerurls".
std::vector<std::string> split_urls(std::string_view text);
// Checks the sender's versions and cluster ID. Returns etcd's text for the 412 response, or "" if
// they are compatible.
std::string compatibility_error(const base::Metadata& headers, ClusterId cluster);

// Parses a member ID, which peers send in hexadecimal without leading zeros.
std::optional<MemberId> parse_id(std::string_view text);

// Parses a peer URL such as "https://10.0.0.7:2380". Returns nullopt if it is invalid.
std::optional<base::HttpTarget> parse_url(std::string_view url);
// Also accepts etcd's URLs for Unix sockets, "unix://host:port" and "unixs://host:port".
std::optional<base::HttpTarget> parse_dial_url(std::string_view url);

}  // namespace keelson::peer
