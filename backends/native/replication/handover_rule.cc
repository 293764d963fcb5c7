#include "backends/native/replication/handover_rule.h"

#include <algorithm>
#include <utility>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::native {

namespace {

// In election timeouts.
constexpr uint64_t kUrgentStall = 2;
constexpr uint64_t kLinkDownFor = 10;
constexpr uint64_t kFirstRest = 10;
constexpr uint64_t kLongestRest = 640;
// For a successor that has all entries: it syncs its own vote before the leader hears of it.
constexpr uint64_t kTimeToCampaign = 2;

// What the table needs to know.
struct HandoverSituation {
  // One write of this member has lasted for half an election timeout.
  bool write_overdue = false;
  // The others' disks have worked for so long during this write that it is no stall of all disks.
  // The write has then lasted for at least a request timeout.
  bool stalled_alone = false;
  // Likewise, but for only two election timeouts, and writes wait or nothing commits.
  bool stalls_clients = false;
  // Another voter has reached more voters than this member for ten election timeouts.
  bool link_down = false;
  // The previous handover was too recent. Each one doubles this time.
  bool resting = false;
  bool has_successor = false;
  bool better_connected_has_won = false;
  bool older_voters_might_elect = false;
};

bool no_write_is_overdue(const HandoverSituation& now) {
  return !now.write_overdue;
}
bool is_stalled_alone(const HandoverSituation& now) {
  return now.stalled_alone;
}
bool stalls_clients(const HandoverSituation& now) {
  return now.stalls_clients;
}
bool is_stalled_either_way(const HandoverSituation& now) {
  return now.stalled_alone || now.stalls_clients;
}
bool no_link_is_down(const HandoverSituation& now) {
  return !now.link_down;
}
bool has_link_down(const HandoverSituation& now) {
  return now.link_down;
}
bool is_resting(const HandoverSituation& now) {
  return now.resting;
}
bool has_successor(const HandoverSituation& now) {
  return now.has_successor;
}
bool better_connected_has_won(const HandoverSituation& now) {
  return now.better_connected_has_won;
}
bool older_voters_might_elect(const HandoverSituation& now) {
  return now.older_voters_might_elect;
}

struct HandoverOutcome {
  HandoverAction action;
  HandoverCause cause = HandoverCause::kNone;
};
constexpr HandoverOutcome kGoOnServing{HandoverAction::kServe};
constexpr HandoverOutcome kGatherEvidence{HandoverAction::kAskForTrials};
constexpr HandoverOutcome kTransferForDisk{HandoverAction::kTransfer, HandoverCause::kDiskStalled};
constexpr HandoverOutcome kTransferForLink{HandoverAction::kTransfer, HandoverCause::kLinkDown};
constexpr HandoverOutcome kFallSilent{HandoverAction::kBeSilent, HandoverCause::kDiskStalled};

constexpr base::Case<HandoverSituation, HandoverOutcome> kHandoverCases[] = {
    // A slow disk is no fault: the fastest quorum sets the pace.
    {"no fault", {no_write_is_overdue, no_link_is_down}, kGoOnServing},
    // This restores writes, so it does not wait for the end of a rest.
    {"clients wait", {stalls_clients, has_successor}, kTransferForDisk},
    // Every handover interrupts the service for a moment, and faults may come and go.
    {"resting", {is_resting}, kGatherEvidence},
    // Writes still succeed, but they would stop once the unsaved entries reach their limit.
    {"disk stalled", {is_stalled_alone, has_successor}, kTransferForDisk},
    // The clients of the voter behind the broken link are served again.
    {"link down", {has_link_down, better_connected_has_won}, kTransferForLink},
    // Their own pre-vote is the only evidence that these voters can give.
    {"older voters", {is_stalled_either_way, older_voters_might_elect}, kFallSilent},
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
  phase_ = Watching();
}

HandoverDecision HandoverRule::tick(const LeaderFacts& facts) {
  ++now_;
  observe(facts);
  if (const std::optional<HandoverDecision> under_way = continue_handover(facts)) return *under_way;
  HandoverDecision decision = decide(facts);
  if (decision.begins != HandoverCause::kNone) {
    begin_handover(decision);
  } else {
    decision.test_disks = choose_test_entry(facts);
  }
  return decision;
}

// --- Evidence ---

void HandoverRule::observe(const LeaderFacts& facts) {
  if (!evidence_ || evidence_->term != facts.term) {
    evidence_.emplace();
    evidence_->term = facts.term;
    evidence_->caught_up_at = now_;
    phase_ = Watching();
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
    evidence.write = Write{*facts.saving_since, now_, std::nullopt, std::nullopt};
  }

  observe_voters(facts);
  if (!write_is_overdue() || evidence.write->others_ahead_at) return;
  if (successor() != MemberId() || older_voters_might_elect(facts.quorum))
    evidence.write->others_ahead_at = now_;
}

void HandoverRule::observe_voters(const LeaderFacts& facts) {
  // Built anew, so that a member that is no voter any more is forgotten.
  std::map<MemberId, Voter> known = std::exchange(evidence_->voters, {});
  for (const VoterFacts& seen : facts.voters) {
    Voter& voter = evidence_->voters[seen.id] = known[seen.id];
    voter.match = seen.match;
    if (seen.active) voter.active_at = now_;
    if (seen.trial == TrialResult::kNone) continue;
    voter.runs_trials = seen.trial != TrialResult::kUnsupported;
    voter.won_at = seen.trial == TrialResult::kWon ? std::optional(now_) : std::nullopt;
  }
}

// Returns whether that entry has yet to be proposed.
bool HandoverRule::choose_test_entry(const LeaderFacts& facts) {
  if (!write_is_overdue() || evidence_->write->test_entry) return false;
  const auto runs_trials = [](const auto& each) { return each.second.runs_trials; };
  if (std::ranges::all_of(evidence_->voters, runs_trials)) return false;
  // A committed entry may have been synced just before all disks stalled.
  evidence_->write->test_entry = facts.commit.next();
  return facts.commit == facts.last;
}

bool HandoverRule::write_is_overdue() const {
  if (!evidence_ || !evidence_->write) return false;
  return now_ - evidence_->write->began_at >= election_ticks_ / 2;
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

MemberId HandoverRule::successor() const {
  if (!evidence_) return {};
  std::pair<Index, MemberId> best;
  for (const auto& [id, voter] : evidence_->voters) {
    if (has_won_recently(id)) best = std::max(best, {voter.match, id});
  }
  return best.second;
}

// A voter that does not respond to the leader may be healthy behind a broken link, so it counts.
bool HandoverRule::older_voters_might_elect(size_t quorum) const {
  if (!evidence_->write || !evidence_->write->test_entry) return false;
  size_t possible_votes = 0;
  bool has_candidate = false;
  for (const auto& [id, voter] : evidence_->voters) {
    // CheckQuorum makes every voter look inactive until its next response.
    const bool responds = now_ - voter.active_at <= election_ticks_ / 2;
    if (!responds) {
      ++possible_votes;
    } else if (voter.match >= *evidence_->write->test_entry) {
      ++possible_votes;
      if (!voter.runs_trials) has_candidate = true;
    }
  }
  return has_candidate && possible_votes >= quorum;
}

// --- Decisions ---

HandoverDecision HandoverRule::decide(const LeaderFacts& facts) {
  KEELSON_CHECK(std::holds_alternative<Watching>(phase_), "one handover runs at a time");
  HandoverSituation situation;
  situation.write_overdue = write_is_overdue();
  if (situation.write_overdue && evidence_->write->others_ahead_at) {
    // The write had been overdue before that, so this is the least that it has lasted.
    const uint64_t alone = now_ - *evidence_->write->others_ahead_at + election_ticks_ / 2;
    const bool nothing_commits = now_ - evidence_->caught_up_at >= kUrgentStall * election_ticks_;
    situation.stalled_alone = alone >= request_ticks_;
    if (facts.clients_wait || nothing_commits)
      situation.stalls_clients = alone >= kUrgentStall * election_ticks_;
  }
  situation.link_down = link_is_down();
  situation.resting = now_ - last_handover_at_ < rest_ticks_;
  situation.has_successor = successor() != MemberId();
  situation.better_connected_has_won = has_won_recently(facts.better_connected);
  situation.older_voters_might_elect = older_voters_might_elect(facts.quorum);

  const auto& chosen = base::select_case(kHandoverCases, situation);
  HandoverDecision decision{chosen.name, chosen.outcome.action, chosen.outcome.cause};
  if (decision.action != HandoverAction::kTransfer) return decision;
  decision.successor =
      decision.begins == HandoverCause::kLinkDown ? facts.better_connected : successor();
  KEELSON_CHECK(has_won_recently(decision.successor), "a successor has shown that it can lead");
  return decision;
}

void HandoverRule::begin_handover(const HandoverDecision& decision) {
  if (decision.action == HandoverAction::kTransfer) {
    // A successor with a slow disk needs longer to catch up than Raft waits for one transfer.
    phase_ = Transferring{decision.successor, now_ + request_ticks_};
  } else {
    KEELSON_CHECK(decision.action == HandoverAction::kBeSilent, "only these two hand over");
    // Every follower's election timeout passes within two of them, and the pre-vote takes a moment.
    phase_ = Silent{now_ + 2 * election_ticks_ + election_ticks_ / 2};
  }
  const uint64_t longest_rest = kLongestRest * election_ticks_;
  if (now_ - last_handover_at_ > 2 * longest_rest) rest_ticks_ = 0;
  rest_ticks_ = std::clamp(2 * rest_ticks_, kFirstRest * election_ticks_, longest_rest);
  last_handover_at_ = now_;
}

// None if there is no handover under way, or it ends now.
std::optional<HandoverDecision> HandoverRule::continue_handover(const LeaderFacts& facts) {
  if (std::holds_alternative<Watching>(phase_)) return std::nullopt;
  if (Transferring* transfer = std::get_if<Transferring>(&phase_)) {
    if (match_of(transfer->to, facts) == facts.last)
      transfer->deadline = std::min(transfer->deadline, now_ + kTimeToCampaign * election_ticks_);
    if (now_ < transfer->deadline) {
      return HandoverDecision{"transferring", HandoverAction::kTransfer, HandoverCause::kNone,
                              transfer->to};
    }
  } else if (now_ < std::get<Silent>(phase_).deadline) {
    return HandoverDecision{"silent", HandoverAction::kBeSilent};
  }
  // This member still leads, so the evidence was wrong. Another attempt needs all of it again.
  phase_ = Watching();
  evidence_.reset();
  return HandoverDecision{"handover failed", HandoverAction::kServe};
}

}  // namespace keelson::native
