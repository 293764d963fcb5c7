#include "raft/peer/prober.h"

#include <optional>
#include <string_view>

#include "api/base/bytes.h"
#include "raft/peer/time_text.h"

namespace keelson::peer {
namespace {

constexpr base::Duration kProbeEvery = kSilence - std::chrono::seconds(1);  // etcd's
constexpr size_t kMaxProbeResponseBytes = 4096;
constexpr base::Duration kMostDrift = std::chrono::seconds(1);
constexpr base::Duration kProbeLogInterval = std::chrono::seconds(30);

}  // namespace

base::MonotonicTime Prober::tick(base::MonotonicTime now) {
  {
    const base::Lock lock(mutex_);
    if (now < next_) return next_;
    next_ = now + kProbeEvery;
  }
  if (const std::optional<Contact::Address> address = member_->address()) {
    base::ask(*member_->shared.client, member_->ask(*address, "GET", "/raft/probing"),
              kMaxProbeResponseBytes,
              [self = shared_from_this(), now](const base::HttpResult& result) {
                if (!result.error.empty() || result.response.status != 200) return;
                self->take(result.response.body, self->member_->shared.clock.now() - now);
              });
  }
  return now + kProbeEvery;
}

// {"OK":true,"Now":"..."}
void Prober::take(const std::string& answer, base::Duration took) {
  member_->figures.round_trip_seconds.observe(std::chrono::duration<double>(took).count());
  constexpr std::string_view kNow = "\"Now\":\"";
  const size_t at = answer.find(kNow);
  if (at == std::string::npos) return;
  const std::string_view text = std::string_view(answer).substr(at + kNow.size());
  const std::optional<base::WallTime> theirs = read_time(text.substr(0, text.find('"')));
  if (!theirs) return;
  const Shared& shared = member_->shared;
  const base::Duration drift = shared.clock.wall().since_epoch - theirs->since_epoch - took / 2;
  if (drift <= kMostDrift && drift >= -kMostDrift) return;
  {
    const base::Lock lock(mutex_);
    if (shared.clock.now() < next_word_) return;
    next_word_ = shared.clock.now() + kProbeLogInterval;
  }
  KEELSON_LOG(shared.logger, kWarn, "prober found high clock drift",
              {"remote-peer-id", base::hex_id(member_->id.value())}, {"clock-drift", drift},
              {"rtt", took});
}

}  // namespace keelson::peer
