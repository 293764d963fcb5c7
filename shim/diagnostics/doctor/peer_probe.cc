#include "shim/diagnostics/doctor/peer_probe.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/time/time.h"
#include "raft/peer/request.h"
#include "shim/cluster/disk_calls.h"
#include "shim/cluster/startup_client.h"

namespace keelson::diagnostics {

namespace {

constexpr base::Duration kProbeTimeout = std::chrono::seconds(3);
// The fastest of these counts, because a single request may be delayed by anything.
constexpr int kRoundTrips = 3;

struct TimedResponse {
  absl::StatusOr<std::string> body = absl::DeadlineExceededError("timed out");
  base::Duration round_trip{0};
  base::WallTime received = {};
};

// Asks all URLs at once, so that a silent one does not count toward the round trip of another.
void get_from_any_url(base::HttpClient& client, const base::Clock& clock,
                      const std::vector<std::string>& urls, const char* path,
                      base::Done<TimedResponse> done) {
  auto each = base::gather<TimedResponse>(
      urls.size(), [done = std::move(done)](std::vector<TimedResponse> all) mutable {
        std::ranges::stable_partition(all, [](const TimedResponse& one) { return one.body.ok(); });
        std::move(done)(all.empty() ? TimedResponse{absl::UnavailableError("peer has no URL")}
                                    : std::move(all[0]));
      });
  for (size_t i = 0; i < urls.size(); ++i) {
    peer::request_with_failover(
        client, {urls[i]}, {.path = path, .timeout = kProbeTimeout},
        [&clock, sent = clock.now(), one = std::move(each[i])](base::HttpResult result) mutable {
          TimedResponse out{std::move(result.response.body), clock.now() - sent, clock.wall()};
          if (result.error.empty() && result.response.status != 200)
            result.error = "HTTP status " + std::to_string(result.response.status);
          if (!result.error.empty()) out.body = absl::UnavailableError(result.error);
          std::move(one)(std::move(out));
        });
  }
}

// Sends a GET to each peer whose probe has not failed. The result has an element for every peer.
std::vector<TimedResponse> get_from_all(base::HttpClient& client, const base::Clock& clock,
                                        base::Waiter& waiter, const std::vector<PeerFacts>& peers,
                                        const char* path) {
  auto responses = waiter.get<std::vector<TimedResponse>>(4 * kProbeTimeout, [&](auto done) {
    auto each = base::gather<TimedResponse>(peers.size(), std::move(done));
    for (size_t i = 0; i < peers.size(); ++i) {
      if (!peers[i].probe.ok()) {
        std::move(each[i])({peers[i].probe.status(), {}, {}});
        continue;
      }
      get_from_any_url(client, clock, peers[i].member.peer_urls, path, std::move(each[i]));
    }
  });
  return responses ? *std::move(responses) : std::vector<TimedResponse>(peers.size());
}

std::string json_text(const std::string& body, const char* field) {
  constexpr size_t kMaxLength = 64;
  const nlohmann::json object = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto found = object.find(field);
  if (found == object.end() || !found->is_string()) return "";
  return found->get<std::string>().substr(0, kMaxLength);
}

void note_round_trip(const TimedResponse& response, PeerProbe& probe) {
  if (response.round_trip >= probe.round_trip) return;
  probe.round_trip = response.round_trip;
  absl::Time peer_time;
  if (!absl::ParseTime(absl::RFC3339_full, json_text(*response.body, "Now"), &peer_time, nullptr))
    return;
  const base::Duration midway = response.received.since_epoch - response.round_trip / 2;
  // The conversion saturates; the minimum would overflow when it is negated.
  probe.clock_ahead =
      std::max(absl::ToChronoNanoseconds(peer_time - absl::FromUnixNanos(midway.count())),
               -base::Duration::max());
}

void ask_about_disks(base::HttpClient& client, const backends::Identity& self, base::Waiter& waiter,
                     std::vector<PeerFacts>& peers) {
  using Report = absl::StatusOr<node::DiskReport>;
  const auto reports = waiter.get<std::vector<Report>>(4 * kProbeTimeout, [&](auto done) {
    auto each = base::gather<Report>(peers.size(), std::move(done));
    for (size_t i = 0; i < peers.size(); ++i) {
      if (peers[i].probe.ok()) {
        cluster::ask_about_disk(client, self, peers[i].member.peer_urls, std::move(each[i]));
      } else {
        std::move(each[i])(peers[i].probe.status());
      }
    }
  });
  for (size_t i = 0; reports && i < peers.size(); ++i)
    peers[i].disk_blocked = (*reports)[i].ok() && (*reports)[i]->blocked;
}

}  // namespace

void probe_peers(const cluster::Options& options, const backends::Identity& self,
                 const base::Runtime& runtime, base::Waiter& waiter,
                 std::vector<PeerFacts>& peers) {
  if (peers.empty()) return;
  base::Registry unused_metrics;
  cluster::StartupClient client(
      options, {runtime.clock, runtime.threads, runtime.digests, runtime.files, runtime.random,
                runtime.logger, unused_metrics});
  for (PeerFacts& peer : peers) {
    peer.probe = PeerProbe{base::Duration::max()};
    if (!client.status().ok()) peer.probe = client.status();
  }
  if (!client.status().ok()) return;
  // The first request pays for the connection, so it is not timed.
  for (int round = 0; round <= kRoundTrips; ++round) {
    const std::vector<TimedResponse> responses = get_from_all(
        client.client(), runtime.clock, waiter, peers, round == 0 ? "/version" : "/raft/probing");
    for (size_t i = 0; i < peers.size(); ++i) {
      if (!responses[i].body.ok()) {
        peers[i].probe = responses[i].body.status();
      } else if (round == 0) {
        peers[i].probe->etcd_version = json_text(*responses[i].body, "etcdserver");
      } else {
        note_round_trip(responses[i], *peers[i].probe);
      }
    }
  }
  ask_about_disks(client.client(), self, waiter, peers);
}

}  // namespace keelson::diagnostics
