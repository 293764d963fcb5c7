#include "shim/cluster/peer_reports.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/contract/formats/member_json.h"
#include "raft/peer/headers.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

namespace {
using State = native::PeerReport::State;

constexpr base::Duration kTimeout = std::chrono::seconds(10);  // as in etcd
constexpr char kStateHeader[] = "x-keelson-starting";
constexpr char kEncryptsHeader[] = "x-keelson-encrypts";
constexpr char kEmpty[] = "empty", kRecovering[] = "recovering";

absl::StatusOr<native::PeerReport> parse_report(const base::HttpResult& result) {
  if (!result.error.empty()) return absl::UnavailableError(result.error);
  const base::HttpResponse& response = result.response;
  if (const std::string_view state = base::header(response.headers, kStateHeader); !state.empty()) {
    return native::PeerReport{state == kEmpty ? State::kEmpty : State::kRecovering, {}, {}};
  }
  if (response.status != 200)
    return absl::UnavailableError("status " + std::to_string(response.status));
  const std::optional<MemberId> cluster =
      peer::parse_id(base::header(response.headers, "x-etcd-cluster-id"));
  // Copying and dump() recurse, so deeper values are dropped. A member's URLs are at depth 3.
  const auto shallow = [](int depth, auto, const auto&) { return depth <= 4; };
  const nlohmann::ordered_json list = nlohmann::ordered_json::parse(response.body, shallow, false);
  if (!cluster || !list.is_array())
    return absl::UnavailableError("the response is not a member list");
  native::PeerReport out{State::kRunning, ClusterId(cluster->value()), {}};
  for (const auto& item : list) {
    model::Member& member = out.members.emplace_back();
    if (!backends::member_from_json(item.dump(), member))
      return absl::UnavailableError("the member list has a malformed entry");
    std::ranges::sort(member.peer_urls);
  }
  return out;
}
}  // namespace

PeerReports fetch_peer_reports(base::HttpClient& client, const std::vector<model::Member>& peers) {
  std::vector<std::pair<size_t, std::string>> urls;  // with the position of their peer
  for (size_t i = 0; i < peers.size(); ++i) {
    for (const std::string& url : peers[i].peer_urls) urls.emplace_back(i, url);
  }
  peer::Request request;
  request.path = "/members";
  request.timeout = kTimeout;
  const auto results =
      base::Waiter().get<std::vector<base::HttpResult>>(4 * kTimeout, [&](auto done) {
        auto each = base::gather<base::HttpResult>(urls.size(), std::move(done));
        for (size_t i = 0; i < urls.size(); ++i)
          peer::request_with_failover(client, {urls[i].second}, request, std::move(each[i]));
      });
  PeerReports out{std::vector<native::PeerReport>(peers.size()), {}};
  for (size_t i = 0; i < urls.size(); ++i) {
    absl::StatusOr<native::PeerReport> report =
        parse_report(results ? (*results)[i] : base::HttpResult{"timed out", {}});
    if (!report.ok() || report->members.empty()) {
      out.errors.push_back(urls[i].second + ": " +
                           (report.ok() ? "still starting" : base::error_text(report.status())));
    }
    if (!report.ok()) continue;
    out.reports[urls[i].first] = *std::move(report);
    if (!base::header((*results)[i].response.headers, kEncryptsHeader).empty())
      out.encrypting_url = urls[i].second;
  }
  return out;
}

// An empty list in its place would stop an etcd from asking the next peer.
base::HttpResponse starting_response(bool has_data) {
  return {503, {{kStateHeader, has_data ? kRecovering : kEmpty}}, "this member is starting\n"};
}

void announce_encryption(base::HttpResponse& response) {
  response.headers.emplace_back(kEncryptsHeader, "true");
}

}  // namespace keelson::cluster
