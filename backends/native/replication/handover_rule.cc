#include "backends/native/replication/handover_rule.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::native {

// What the table needs to know.
struct HandoverSituation {
  // One write of this member has lasted for half an election timeout.
  bool write_overdue = false;
  // The next three hold only once the others' disks have worked for a while during that write, so
  // that it is no stall of all disks.
  // The write has lasted for a request timeout.
  bool stalled_alone = false;
  // It has lasted for two election timeouts, and writes wait for it or nothing commits.
  bool stalls_clients = false;
  // Likewise, and slow commits are no explanation: if none wait, none has come for a request
  // timeout.
  bool stops_writes = false;
  // Another voter has reached more voters than this member for ten election timeouts.
  bool link_down = false;
  // The previous handover was too recent. Each one doubles this time.
  bool resting = false;
  bool has_successor = false;
  bool successor_is_quick = false;
  // A trial was won in the last ten election timeouts, but only slowly.
  bool disks_were_slow = false;
  bool writes_go_on = false;  // none waits for this disk, and one has committed in time
  bool better_connected_is_quick = false;
};

namespace {

// In election timeouts.
constexpr uint64_t kUrgentStall = 2;
constexpr uint64_t kLinkDownFor = 10;
constexpr uint64_t kFirstRest = 10;
constexpr uint64_t kLongestRest = 640;
constexpr uint64_t kSlowTrialInterval = 10;
// For a successor that has all entries: it syncs its own vote before the leader hears of it.
constexpr uint64_t kTimeToCampaign = 2;

struct HandoverOutcome {
  HandoverAction action;
  HandoverCause cause = HandoverCause::kNone;
};
constexpr HandoverOutcome kGoOnServing{HandoverAction::kServe};
constexpr HandoverOutcome kGatherEvidence{HandoverAction::kAskForTrials};
constexpr HandoverOutcome kTransferForDisk{HandoverAction::kTransfer, HandoverCause::kDiskStalled};
constexpr HandoverOutcome kTransferForLink{HandoverAction::kTransfer, HandoverCause::kLinkDown};

constexpr base::Case<HandoverSituation, HandoverOutcome> kHandoverCases[] = {
    // A slow disk is no fault: the fastest quorum sets the pace.
    {"no fault",
     {base::unless(&HandoverSituation::write_overdue), base::unless(&HandoverSituation::link_down)},
     kGoOnServing},
    // This restores writes, so it does not wait for the end of a rest.
    {"clients wait",
     {&HandoverSituation::stalls_clients, &HandoverSituation::successor_is_quick},
     kTransferForDisk},
    // An election among slow disks stops reads for several syncs. Only lost writes are worth that.
    {"writes have stopped",
     {&HandoverSituation::stops_writes, &HandoverSituation::has_successor},
     kTransferForDisk},
    // No handover is due, and the syncs of further trials would delay the clients' writes.
    {"slow disks",
     {&HandoverSituation::disks_were_slow, &HandoverSituation::writes_go_on},
     kGoOnServing},
    // Every handover interrupts the service for a moment, and faults may come and go.
    {"resting", {&HandoverSituation::resting}, kGatherEvidence},
    // Writes still succeed, but they would stop once the unsaved entries reach their limit.
    {"disk stalled",
     {&HandoverSituation::stalled_alone, &HandoverSituation::successor_is_quick},
     kTransferForDisk},
    // The clients of the voter behind the broken link are served again.
    {"link down",
     {&HandoverSituation::link_down, &HandoverSituation::better_connected_is_quick},
     kTransferForLink},
    // The fault may be short, or nobody else could be elected.
    {"no evidence", {base::otherwise}, kGatherEvidence},
};

Index match_of(MemberId id, const LeaderFacts& facts) {
  const auto voter = std::ranges::find(facts.voters, id, &VoterFacts::id);
  return voter == facts.voters.end() ? Index() : voter->match;
}

}  // namespace

HandoverRule::HandoverRule(uint64_t election_ticks, uint64_t request_ticks)
    : election_ticks_(election_ticks), request_ticks_(request_ticks) {
  KEELSON_CHECK(election_ticks >= 2, "half an election timeout is at least a tick");
  KEELSON_CHECK(request_ticks >= kUrgentStall * election_ticks, "an urgent stall is the shorter");
}

void HandoverRule::tick_as_follower() {
  ++now_;
  evidence_.reset();
  transfer_.reset();
}

HandoverDecision HandoverRule::tick(const LeaderFacts& facts) {
  ++now_;
  observe(facts);
  if (const std::optional<HandoverDecision> under_way = continue_handover(facts)) return *under_way;
  const HandoverDecision decision = decide(facts);
  if (decision.begins != HandoverCause::kNone) begin_handover(decision);
  return decision;
}

// --- Evidence ---

void HandoverRule::observe(const LeaderFacts& facts) {
  if (!evidence_ || evidence_->term != facts.term) {
    evidence_ = Evidence();
    evidence_->term = facts.term;
    evidence_->caught_up_at = now_;
    transfer_.reset();
  }
  Evidence& evidence = *evidence_;
  KEELSON_CHECK(facts.commit >= evidence.commit, "a leader's commit index never decreases");
  if (facts.commit > evidence.commit || facts.commit == facts.last) evidence.caught_up_at = now_;
  evidence.commit = facts.commit;

  if (facts.better_connected == MemberId()) {
    evidence.link_down_at.reset();
  } else if (!evidence.link_down_at) {
    evidence.link_down_at = now_;
  }

  if (!facts.saving_since) {
    evidence.write.reset();
  } else if (!evidence.write || evidence.write->id != *facts.saving_since) {
    evidence.write = Write{*facts.saving_since, now_};
  }

  observe_voters(facts);
  const bool others_are_ahead = write_is_overdue() && successor() != MemberId();
  if (others_are_ahead && !evidence.write->others_ahead_at) evidence.write->others_ahead_at = now_;
}

void HandoverRule::observe_voters(const LeaderFacts& facts) {
  // Built anew, so that a member that is no voter any more is forgotten.
  std::map<MemberId, Voter> known = std::exchange(evidence_->voters, {});
  for (const VoterFacts& seen : facts.voters) {
    Voter& voter = evidence_->voters[seen.id] = known[seen.id];
    voter.match = seen.match;
    if (seen.trial == TrialResult::kNone) continue;
    voter.won_quickly = seen.trial == TrialResult::kWon;
    voter.won_at.reset();
    if (voter.won_quickly || seen.trial == TrialResult::kWonSlowly) voter.won_at = now_;
  }
}

uint64_t HandoverRule::write_ticks() const {
  if (!evidence_ || !evidence_->write) return 0;
  return now_ - evidence_->write->began_at;
}

bool HandoverRule::disk_has_stalled() const {
  return write_ticks() >= kUrgentStall * election_ticks_;
}

bool HandoverRule::link_is_down() const {
  if (!evidence_->link_down_at) return false;
  return now_ - *evidence_->link_down_at >= kLinkDownFor * election_ticks_;
}

// Trials are repeated. An older result says nothing about the links and disks of now.
bool HandoverRule::has_won_recently(MemberId voter) const {
  const auto found = evidence_->voters.find(voter);
  if (found == evidence_->voters.end() || !found->second.won_at) return false;
  return now_ - *found->second.won_at <= election_ticks_;
}

bool HandoverRule::has_won_quickly(MemberId voter) const {
  return has_won_recently(voter) && evidence_->voters.at(voter).won_quickly;
}

bool HandoverRule::disks_were_slow_recently() const {
  bool any_slow = false;
  for (const auto& [id, voter] : evidence_->voters) {
    if (!voter.won_at || now_ - *voter.won_at > kSlowTrialInterval * election_ticks_) continue;
    if (voter.won_quickly) return false;
    any_slow = true;
  }
  return any_slow;
}

MemberId HandoverRule::successor() const {
  if (!evidence_) return {};
  std::tuple<bool, Index, MemberId> best;
  for (const auto& [id, voter] : evidence_->voters) {
    if (has_won_recently(id)) best = std::max(best, {voter.won_quickly, voter.match, id});
  }
  return std::get<MemberId>(best);
}

// --- Decisions ---

HandoverSituation HandoverRule::situation(const LeaderFacts& facts) const {
  HandoverSituation out;
  out.write_overdue = write_is_overdue();
  const uint64_t without_commit = now_ - evidence_->caught_up_at;
  out.writes_go_on = !facts.clients_wait && without_commit < request_ticks_;
  if (out.write_overdue && evidence_->write->others_ahead_at) {
    // The write had been overdue before that, so this is the least that it has lasted.
    const uint64_t alone = now_ - *evidence_->write->others_ahead_at + election_ticks_ / 2;
    const uint64_t urgent = kUrgentStall * election_ticks_;
    out.stalled_alone = alone >= request_ticks_;
    if (alone >= urgent) {
      out.stalls_clients = facts.clients_wait || without_commit >= urgent;
      out.stops_writes = !out.writes_go_on;
    }
  }
  out.link_down = link_is_down();
  const uint64_t rested = now_ - last_handover_at_;
  out.resting = rested < rest_ticks_;
  out.has_successor = successor() != MemberId();
  out.successor_is_quick = has_won_quickly(successor());
  out.disks_were_slow = disks_were_slow_recently();
  out.better_connected_is_quick = has_won_quickly(facts.better_connected);
  return out;
}

HandoverDecision HandoverRule::decide(const LeaderFacts& facts) {
  KEELSON_CHECK(!transfer_, "one handover runs at a time");
  const HandoverSituation current = situation(facts);  // GCC 14 warns of a temporary here
  const auto& chosen = base::select_case(kHandoverCases, current);
  HandoverDecision decision{chosen.name, chosen.outcome.action, chosen.outcome.cause};
  if (decision.action != HandoverAction::kTransfer) return decision;
  decision.successor =
      decision.begins == HandoverCause::kLinkDown ? facts.better_connected : successor();
  KEELSON_CHECK(has_won_recently(decision.successor), "a successor has shown that it can lead");
  return decision;
}

void HandoverRule::begin_handover(const HandoverDecision& decision) {
  // A successor with a slow disk needs longer to catch up than Raft waits for one transfer.
  transfer_ = Transfer{decision.successor, now_ + request_ticks_};
  const uint64_t longest_rest = kLongestRest * election_ticks_;
  if (now_ - last_handover_at_ > 2 * longest_rest) rest_ticks_ = 0;
  rest_ticks_ = std::clamp(2 * rest_ticks_, kFirstRest * election_ticks_, longest_rest);
  last_handover_at_ = now_;
}

// None if there is no handover under way, or it ends now.
std::optional<HandoverDecision> HandoverRule::continue_handover(const LeaderFacts& facts) {
  if (!transfer_) return std::nullopt;
  if (match_of(transfer_->to, facts) == facts.last)
    transfer_->deadline = std::min(transfer_->deadline, now_ + kTimeToCampaign * election_ticks_);
  if (now_ < transfer_->deadline) {
    return HandoverDecision{"transferring", HandoverAction::kTransfer, HandoverCause::kNone,
                            transfer_->to};
  }
  // This member still leads, so the evidence was wrong. Another attempt needs all of it again.
  transfer_.reset();
  evidence_.reset();
  return HandoverDecision{"handover failed", HandoverAction::kServe};
}

}  // namespace keelson::native
