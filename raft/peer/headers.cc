#include "raft/peer/headers.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/url.h"
#include "api/base/version.h"

namespace keelson::peer {
namespace {

// The oldest cluster version that this member supports: etcd's MinClusterVersion.
constexpr std::string_view kMinClusterVersion = "3.0.0";

// etcd before 2.1 did not send version headers.
std::optional<base::Version> version_header(const base::Metadata& headers, std::string_view name) {
  const std::string_view text = base::header(headers, name);
  return text.empty() ? base::Version{2, 0} : base::parse_version(text);
}

}  // namespace

base::Metadata identity_headers(const Identity& identity) {
  std::string urls;
  for (const std::string& url : identity.peer_urls) urls += (urls.empty() ? "" : ",") + url;
  return {{"x-server-from", base::hex_id(identity.self.value())},
          {"x-server-version", std::string(base::kEtcdVersion)},
          {"x-min-cluster-version", std::string(kMinClusterVersion)},
          {"x-etcd-cluster-id", base::hex_id(identity.cluster.value())},
          {"x-peerurls", urls}};
}

std::vector<std::string> split_urls(std::string_view text) {
  return absl::StrSplit(std::string(text), ',');
}

std::string compatibility_error(const base::Metadata& headers, ClusterId cluster) {
  const std::optional<base::Version> peer_version = version_header(headers, "x-server-version");
  const std::optional<base::Version> peer_minimum =
      version_header(headers, "x-min-cluster-version");
  if (!peer_version || !peer_minimum || *peer_version < base::parse_version(kMinClusterVersion) ||
      *peer_minimum > base::parse_version(base::kEtcdVersion))
    return "incompatible version";
  if (base::header(headers, "x-etcd-cluster-id") != base::hex_id(cluster.value()))
    return "cluster ID mismatch";
  return "";
}

std::optional<MemberId> parse_id(std::string_view text) {
  const std::optional<uint64_t> id = base::parse_number<uint64_t>(text, 16);
  return id ? std::optional(MemberId(*id)) : std::nullopt;
}

std::optional<base::HttpTarget> parse_url(std::string_view url) {
  base::HttpTarget out;
  const std::optional<std::string_view> scheme = base::take_url_scheme(url);
  out.tls = scheme == "https";
  if (!out.tls && scheme != "http") return std::nullopt;
  if (url.ends_with('/')) url.remove_suffix(1);
  const std::optional<base::HostPort> address = base::split_host_port(url);
  if (address) out.port = base::parse_number<decltype(out.port)>(address->port).value_or(0);
  if (!address || out.port == 0 || address->host.empty() ||
      address->host.find_first_of("/?#@[] ") != std::string_view::npos)
    return std::nullopt;
  out.host = address->host;
  return out;
}

std::optional<base::HttpTarget> parse_dial_url(std::string_view url) {
  constexpr std::string_view kUnix = "unix";
  if (!url.starts_with(kUnix)) return parse_url(url);
  std::optional<base::HttpTarget> target =
      parse_url("http" + std::string(url.substr(kUnix.size())));
  if (target) target->unix_socket = true;
  return target;
}

}  // namespace keelson::peer
