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

// Calls ask(urls, done) for each peer whose probe has not failed. Every peer gets a result.
template <class Result>
std::vector<Result> ask_all(base::Waiter& waiter, const std::vector<PeerFacts>& peers, auto ask) {
  auto results = waiter.get<std::vector<Result>>(4 * kProbeTimeout, [&](auto done) {
    auto each = base::gather<Result>(peers.size(), std::move(done));
    for (size_t i = 0; i < peers.size(); ++i) {
      if (peers[i].probe.ok()) {
        ask(peers[i].member.peer_urls, std::move(each[i]));
      } else {
        std::move(each[i])(Result{peers[i].probe.status()});
      }
    }
  });
  return results ? *std::move(results) : std::vector<Result>(peers.size());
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

}  // namespace

void probe_peers(const cluster::Options& options, const backends::Identity& self,
                 const base::Runtime& runtime, base::Waiter& waiter,
                 std::vector<PeerFacts>& peers) {
  if (peers.empty()) return;
  cluster::StartupClient client(options, runtime);
  for (PeerFacts& peer : peers) {
    peer.probe = PeerProbe{base::Duration::max()};
    if (!client.status().ok()) peer.probe = client.status();
  }
  // The first request pays for the connection, so it is not timed.
  for (int round = 0; round <= kRoundTrips; ++round) {
    const char* path = round == 0 ? "/version" : "/raft/probing";
    const auto responses = ask_all<TimedResponse>(waiter, peers, [&](const auto& urls, auto done) {
      get_from_any_url(client.client(), runtime.clock, urls, path, std::move(done));
    });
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
  using Report = absl::StatusOr<node::DiskReport>;
  const auto reports = ask_all<Report>(waiter, peers, [&](const auto& urls, auto done) {
    cluster::ask_about_disk(client.client(), self, urls, std::move(done));
  });
  for (size_t i = 0; i < peers.size(); ++i)
    peers[i].disk_blocked = reports[i].ok() && reports[i]->blocked;
}

}  // namespace keelson::diagnostics
