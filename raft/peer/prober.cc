#include "raft/peer/prober.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/time/time.h"
#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

constexpr base::Duration kProbeInterval =
    kConnectionTimeout - std::chrono::seconds(1);  // as in etcd
constexpr size_t kMaxProbeResponseBytes = 4096;
constexpr base::Duration kMaxClockDrift = std::chrono::seconds(1);
constexpr base::Duration kProbeLogInterval = std::chrono::seconds(30);

// Returns the time in a probe response, {"OK":true,"Now":"<RFC 3339>"}, or nullopt if malformed.
std::optional<absl::Time> parse_peer_time(const std::string& body) {
  const nlohmann::json response = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto now = response.find("Now");
  if (now == response.end() || !now->is_string()) return std::nullopt;
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, now->get<std::string>(), &time, nullptr))
    return std::nullopt;
  // Abseil also accepts "infinite-future" and "infinite-past".
  if (time == absl::InfiniteFuture() || time == absl::InfinitePast()) return std::nullopt;
  return time;
}

}  // namespace

base::MonotonicTime Prober::tick(base::MonotonicTime now) {
  {
    const base::Lock lock(mutex_);
    if (now < next_probe_) return next_probe_;
    next_probe_ = now + kProbeInterval;
  }
  if (const std::optional<PeerState::Address> address = peer_->address()) {
    base::ask(*peer_->context.client, peer_->make_request(*address, "GET", "/raft/probing"),
              kMaxProbeResponseBytes,
              [self = shared_from_this(), now](const base::HttpResult& result) {
                if (!result.error.empty() || result.response.status != 200) return;
                self->on_response(result.response.body, self->peer_->context.clock.now() - now);
              });
  }
  return now + kProbeInterval;
}

void Prober::on_response(const std::string& body, base::Duration round_trip) {
  peer_->metrics.round_trip_seconds.observe(std::chrono::duration<double>(round_trip).count());
  const std::optional<absl::Time> peer_time = parse_peer_time(body);
  if (!peer_time) return;
  const Context& context = peer_->context;
  const absl::Time local_time =
      absl::FromUnixNanos((context.clock.wall().since_epoch - round_trip / 2).count());
  // Saturates at 292 years in either direction.
  const base::Duration drift =
      std::max(absl::ToChronoNanoseconds(local_time - *peer_time), -base::Duration::max());
  if (drift <= kMaxClockDrift && drift >= -kMaxClockDrift) return;
  {
    const base::Lock lock(mutex_);
    if (context.clock.now() < next_warning_) return;
    next_warning_ = context.clock.now() + kProbeLogInterval;
  }
  KEELSON_LOG(context.logger, kWarn, "prober found high clock drift",
              {"remote-peer-id", base::hex_id(peer_->id.value())}, {"clock-drift", drift},
              {"rtt", round_trip});
}

}  // namespace keelson::peer
