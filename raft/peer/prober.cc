#include "raft/peer/prober.h"

#include <optional>
#include <string_view>

#include "api/base/bytes.h"
#include "raft/peer/time_text.h"

namespace keelson::peer {
namespace {

constexpr base::Duration kProbeInterval =
    kConnectionTimeout - std::chrono::seconds(1);  // as in etcd
constexpr size_t kMaxProbeResponseBytes = 4096;
constexpr base::Duration kMaxClockDrift = std::chrono::seconds(1);
constexpr base::Duration kProbeLogInterval = std::chrono::seconds(30);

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
  constexpr std::string_view kNow = "\"Now\":\"";
  const size_t at = body.find(kNow);
  if (at == std::string::npos) return;
  const std::string_view text = std::string_view(body).substr(at + kNow.size());
  const std::optional<base::WallTime> peer_time = read_time(text.substr(0, text.find('"')));
  if (!peer_time) return;
  const Context& context = peer_->context;
  const base::Duration drift =
      context.clock.wall().since_epoch - peer_time->since_epoch - round_trip / 2;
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
