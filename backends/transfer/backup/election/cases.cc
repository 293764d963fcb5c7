#include "backends/transfer/backup/election/cases.h"

namespace keelson::backup::election {

namespace {

using base::find_case;
using base::otherwise;
using base::select_case;
using enum Verdict;

// An earlier state has replaced the store's. Nothing else in the observation is valid.
constexpr Case kWentBackCases[] = {
    // The timeline may have changes that the store has lost (B1).
    {"went back on a timeline", {has_timeline, compares_histories}, kLeaveWentBack},
    // Any search was made for the state that is gone.
    {"went back without a timeline", {otherwise}, kObserveAgain},
};

constexpr Case kSearchingCases[] = {
    // It may be this store's timeline, behind a bucket policy that is being changed.
    {"access denied", {denial_may_hide_timeline}, kRefuseDenied},
    // One store should have one timeline (B3).
    {"timeline found", {timeline_found}, kJoin},
    // A client should learn at once why it gets no backup.
    {"request while stale", {may_be_stale, backup_requested}, kRefuseNoQuorum},
    // A member that is behind would not recognize its timeline. The delay starts anew, because the
    // time of a Raft election must not count against the new leader.
    {"stale", {may_be_stale}, kWaitForQuorum},
    // Members act in order, so that they rarely compete.
    {"others come first", {creation_delayed}, kWait},
    // That claim is about to become the timeline to join.
    {"another member has claimed", {claim_pending}, kWaitForClaim},
    // Nobody else is starting a timeline.
    {"no timeline", {otherwise}, kClaim},
};

// The search follows the member's own claim. So of two members that claim at once, at least one
// sees the other here (B3).
constexpr Case kClaimingCases[] = {
    // Another member was faster.
    {"timeline found after the claim", {timeline_found}, kWithdraw},
    // Only the newest claim may become a timeline.
    {"claim outranked", {claim_outranked}, kWithdraw},
    // This search may have failed to recognize a timeline.
    {"stale after the claim", {may_be_stale}, kWithdraw},
    // The older claim will be withdrawn, or else it came first and is becoming a timeline.
    {"older claim pending", {claim_pending}, kWaitForClaim},
    // Every later claimant will see this claim.
    {"claim won", {otherwise}, kCreate},
};

// Whether the writer or a follower stays on its timeline. It does if no row applies.
constexpr Case kTimelineCases[] = {
    // A restore would take two timelines of one parent for those of two stores.
    {"sibling timeline", {is_writer, timeline_found, found_has_same_parent}, kMerge},
    // All members gather on the newest timeline of their history.
    {"newer timeline", {timeline_found}, kJoin},
    // Without its head, nothing shows where the timeline ends.
    {"head lost", {head_lost}, kLeaveHeadLost},
    // No segment of this member could continue it (B1).
    {"other history", {history_differs}, kLeaveOtherHistory},
};

constexpr Case kWritingCases[] = {
    // Of two writers, the one whose head was overwritten yields (B5).
    {"writer replaced", {head_names_other}, kStandDown},
    // The backup might lack acknowledged writes.
    {"request to a writer without a quorum", {backup_requested, lacks_quorum}, kRefuseNoQuorum},
    // This member must not extend it (B6), but one with another clock may be able to.
    {"writer's clock is behind", {dated_ahead}, kRelease},
    // The usual interval of a writer.
    {"writing", {otherwise}, kAdvance},
};

// For every follower. If no row applies, one of the next two tables decides.
constexpr Case kFollowingCases[] = {
    // A writer of the same store would have them, so one of the two is a copy (B2).
    {"writer omits changes", {writer_omits_changes}, kAbandonCopy},
    // The backup might lack acknowledged writes.
    {"request to a follower without a quorum", {backup_requested, lacks_quorum}, kRefuseNoQuorum},
    // This member has created the timeline, or a write that seemed to fail has taken effect.
    {"own head", {head_names_self, dated_plausibly}, kTakeOver},
};

// A follower that keeps running replaces the writer only in the cases of B4.
constexpr Case kWatchingCases[] = {
    // Nobody can extend it (B6), so backups go on only in a new timeline.
    {"dated ahead for all", {dated_ahead, others_had_their_chance}, kAbandonDatedAhead},
    // The client cannot wait for the others.
    {"request while dated ahead", {dated_ahead, backup_requested}, kRefuseDatedAhead},
    // It may be this member's clock that is wrong.
    {"dated ahead", {dated_ahead}, kWait},
    // Only the writer takes full backups, and there is none.
    {"request without a writer", {backup_requested, vacant, request_has_waited}, kTakeOver},
    // Only the writer takes full backups, and a peer will stand down.
    {"request beside a peer", {backup_requested, writer_is_known_peer}, kTakeOver},
    // The writer has lost the leadership, so it has probably failed.
    {"successor of the writer",
     {succeeded_writer_as_leader, writer_is_known_peer, well_placed, has_reason_to_write},
     kTakeOver},
    // The writer has been left out when encryption was enabled, and archives Secrets in plaintext.
    {"writer without keys",
     {only_self_encrypts, writer_is_known_peer, has_reason_to_write},
     kTakeOver},
    // The head has stood still, and all members before this one have had their time (B5).
    {"writer silent", {takeover_delay_over, has_reason_to_write}, kTakeOver},
    // That writer may be the original of which this store is a copy (B2).
    {"request beside an unknown writer", {backup_requested, writer_active}, kRefuseForeignWriter},
    // The heartbeat that could confirm the timeline would come too late for the client.
    {"request cannot wait", {backup_requested, confirmation_too_slow}, kRefuseForeignWriter},
    // The usual interval of a follower.
    {"following", {otherwise}, kWait},
};

// A follower that stops may have acknowledged writes that no other member will archive (B7).
constexpr Case kStoppingCases[] = {
    // The timeline has all that this member has.
    {"nothing to save", {nothing_to_save}, kWait},
    // No writer is there to be disturbed.
    {"stop without a writer", {may_extend, vacant}, kTakeOver},
    // The writer may be dead or running. Segments without a head are right in both cases.
    {"stop beside the writer", {may_extend, writer_of_same_store, has_next_revision}, kAppend},
    // Its segments could not continue the chain, and only the writer may start another.
    {"stop after a compaction", {may_extend, writer_of_same_store}, kWait},
    // This member cannot write, but the peer will archive the same changes.
    {"stop beside a running peer", {peer_is_writing}, kWait},
    // Only a new timeline can save the changes.
    {"stop with unsaved changes", {otherwise}, kAbandonAtStop},
};

// Every way of becoming the writer leads through this table.
constexpr Case kTakeoverCases[] = {
    // It may be the timeline of this store's original (B2).
    {"takeover unconfirmed", {unconfirmed}, kAbandonUnconfirmed},
    // The others may have moved to a newer timeline (B3).
    {"takeover before a search", {search_omitted}, kSearchFirst},
    // The owner of the newer claim may have searched before this timeline had a head (B3).
    {"takeover beside a claim", {never_advanced, claim_pending}, kWaitForClaim},
    // The head that it writes tells the others.
    {"takeover", {otherwise}, kAdvance},
};

const Case& case_of_follower(const Situation& now) {
  if (const Case* row = find_case(kFollowingCases, now)) return *row;
  if (now.seen.demand == Demand::kStop) return select_case(kStoppingCases, now);
  return select_case(kWatchingCases, now);
}

}  // namespace

const Case& choose_case(const Situation& now) {
  const State& state = now.memory.state;
  if (now.seen.went_back) return select_case(kWentBackCases, now);
  if (std::holds_alternative<Searching>(state)) return select_case(kSearchingCases, now);
  if (std::holds_alternative<Claiming>(state)) return select_case(kClaimingCases, now);
  if (const Case* row = find_case(kTimelineCases, now)) return *row;
  if (std::holds_alternative<Writing>(state)) return select_case(kWritingCases, now);
  const Case& row = case_of_follower(now);
  return row.outcome == kTakeOver ? select_case(kTakeoverCases, now) : row;
}

}  // namespace keelson::backup::election
