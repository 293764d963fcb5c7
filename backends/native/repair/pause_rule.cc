#include "backends/native/repair/pause_rule.h"

#include "api/base/case_table.h"

namespace keelson::native {

namespace {

// In election timeouts. Another member can time out, lose a round to a split vote, and win the
// next.
constexpr int kTimeForOthers = 3;
// A transfer that fails holds up proposals for one election timeout.
constexpr int kTransferInterval = 10;

bool no_election_is_overdue(const PauseFacts& facts) {
  return facts.without_leader < kTimeForOthers * facts.election_timeout;
}
bool no_transfer_is_recent(const PauseFacts& facts) {
  if (!facts.since_transfer) return true;
  return *facts.since_transfer >= kTransferInterval * facts.election_timeout;
}

constexpr base::Case<PauseFacts, PauseAction> kPauseCases[] = {
    // The usual case: a healthy member leads, or is about to.
    {"others lead",
     {base::unless(&PauseFacts::was_needed), no_election_is_overdue},
     PauseAction::kAbstain},
    // It can be elected now, and serves leases.
    {"voter has caught up",
     {&PauseFacts::has_successor, no_transfer_is_recent},
     PauseAction::kTransfer},
    // This lasts until the damage is repaired, or each further pause would cost the leader again.
    {"needed", {base::otherwise}, PauseAction::kMayLead},
};

}  // namespace

bool may_pause(const PauseFacts& facts) {
  const bool is_needed_leader = facts.was_needed && facts.leads;
  return !is_needed_leader || facts.source_has_caught_up;
}

PauseAction decide_pause_action(const PauseFacts& facts) {
  return base::select_case(kPauseCases, facts).outcome;
}

}  // namespace keelson::native
