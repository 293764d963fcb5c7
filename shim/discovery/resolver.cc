#include "shim/discovery/resolver.h"

#include <algorithm>
#include <optional>

#include "api/base/waiter.h"
#include "raft/peer/headers.h"

namespace keelson::discovery {

absl::StatusOr<std::string> Resolver::address(const std::string& host, uint16_t port) {
  for (;; ++retried_) {
    absl::StatusOr<std::string> found = options_.lookup(host, port);
    if (found.ok() || retried_ >= options_.retries) return found;
    const std::string error(found.status().message());
    KEELSON_LOG(logger_, kWarn, "failed to resolve URL Host", {"host", host},
                {"retry-interval", options_.retry_interval}, {"error", error});
    base::Waiter().sleep(options_.retry_interval);
  }
}

absl::StatusOr<bool> Resolver::same_urls(const std::vector<std::string>& a,
                                         const std::vector<std::string>& b) {
  if (a.size() != b.size()) return false;
  const absl::StatusOr<std::vector<std::string>> only_a = resolve_others(a, b);
  if (!only_a.ok()) return only_a.status();
  const absl::StatusOr<std::vector<std::string>> only_b = resolve_others(b, a);
  if (!only_b.ok()) return only_b.status();
  return *only_a == *only_b;
}

absl::StatusOr<std::vector<std::string>> Resolver::resolve_others(
    const std::vector<std::string>& urls, const std::vector<std::string>& skipped) {
  std::vector<std::string> out;
  for (const std::string& url : urls) {
    if (std::ranges::find(skipped, url) != skipped.end()) continue;
    out.push_back(url);
    const std::optional<base::HttpTarget> target = peer::parse_url(url);
    if (!target) continue;  // a Unix socket has no other name
    const absl::StatusOr<std::string> resolved = address(target->host, target->port);
    if (!resolved.ok()) return resolved.status();
    out.back() = (target->tls ? "https://" : "http://") + *resolved;
  }
  std::ranges::sort(out);
  return out;
}

}  // namespace keelson::discovery
