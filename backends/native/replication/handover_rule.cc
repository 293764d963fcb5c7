#include "backends/native/replication/handover_rule.h"

#include <algorithm>
#include <utility>

namespace keelson::native {

namespace {
// In election timeouts.
constexpr uint64_t kUrgentStall = 2, kLinkDownFor = 10, kFirstPause = 10, kLongestPause = 640;
}  // namespace

std::vector<MemberId> successors(const std::vector<VoterFacts>& voters, Index index) {
  std::vector<MemberId> out;
  size_t possible = 0;
  for (const VoterFacts& voter : voters) {
    if (voter.match >= index) out.push_back(voter.id);
    if (voter.match >= index || voter.hidden) ++possible;
  }
  if (possible <= voters.size() / 2) out.clear();
  return out;
}

HandoverRule::Cause HandoverRule::tick(const LeaderFacts& facts) {
  const LeaderFacts before = std::exchange(previous_, facts);
  const auto count = [](uint64_t& ticks, bool holds) { ticks = holds ? ticks + 1 : 0; };
  count(uncommitted_, facts.commit < facts.last && facts.commit == before.commit);
  const bool others_are_ahead =
      uncommitted_ < election_ticks_ && (facts.commit > facts.saved || facts.clients_wait);
  const bool same_write = facts.saving_since && facts.saving_since == before.saving_since;
  count(stalled_, same_write && others_are_ahead);
  count(blocking_, same_write && uncommitted_ > 0 && facts.others_could_commit);
  count(cut_off_, facts.better_connected != MemberId());
  if (++since_handover_ > 2 * kLongestPause * election_ticks_) pause_ = 0;

  const uint64_t limit = facts.clients_wait ? kUrgentStall * election_ticks_ : request_ticks_;
  if (facts.commit == facts.last && stalled_ + election_ticks_ * 3 / 2 == limit)
    return Cause::kUnproven;
  // A pause must not keep the whole cluster waiting.
  const bool urgent =
      std::max(blocking_, facts.clients_wait ? stalled_ : 0) >= kUrgentStall * election_ticks_;
  const bool stalled = urgent || stalled_ >= limit;
  if (!stalled && cut_off_ < kLinkDownFor * election_ticks_) return Cause::kNone;
  if (!urgent && since_handover_ < pause_ * election_ticks_) return Cause::kNone;
  pause_ = std::clamp(2 * pause_, kFirstPause, kLongestPause);
  since_handover_ = stalled_ = blocking_ = cut_off_ = 0;
  return stalled ? Cause::kDiskStalled : Cause::kLinkDown;
}

}  // namespace keelson::native
