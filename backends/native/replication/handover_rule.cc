#include "backends/native/replication/handover_rule.h"

#include <algorithm>
#include <utility>

namespace keelson::native {

namespace {
// In election timeouts.
constexpr uint64_t kUrgentStall = 2, kLinkDownFor = 10, kFirstPause = 10, kLongestPause = 640;
}  // namespace

HandoverRule::Cause HandoverRule::tick(const LeaderFacts& facts) {
  const LeaderFacts before = std::exchange(previous_, facts);
  const auto count = [](uint64_t& ticks, bool holds) { ticks = holds ? ticks + 1 : 0; };
  count(uncommitted_, facts.commit < facts.last && facts.commit == before.commit);
  const bool others_are_ahead =
      uncommitted_ < election_ticks_ && (facts.commit > facts.saved || facts.clients_wait);
  count(stalled_,
        facts.saving_since && facts.saving_since == before.saving_since && others_are_ahead);
  count(cut_off_, facts.better_connected != MemberId());
  if (++since_handover_ > 2 * kLongestPause * election_ticks_) pause_ = 0;

  const uint64_t limit = facts.clients_wait ? kUrgentStall * election_ticks_ : request_ticks_;
  if (facts.commit == facts.last && stalled_ + election_ticks_ * 3 / 2 == limit)
    return Cause::kUnproven;
  // A pause must not keep the whole cluster waiting.
  const bool stalled = stalled_ >= limit, urgent = stalled && facts.clients_wait;
  if (!stalled && cut_off_ < kLinkDownFor * election_ticks_) return Cause::kNone;
  if (!urgent && since_handover_ < pause_ * election_ticks_) return Cause::kNone;
  pause_ = std::clamp(2 * pause_, kFirstPause, kLongestPause);
  since_handover_ = stalled_ = cut_off_ = 0;
  return stalled ? Cause::kDiskStalled : Cause::kLinkDown;
}

}  // namespace keelson::native
