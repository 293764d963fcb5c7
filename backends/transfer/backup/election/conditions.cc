#include "backends/transfer/backup/election/conditions.h"

#include <algorithm>

#include "api/base/check.h"
#include "api/base/injected_bug.h"

namespace keelson::backup::election {

namespace {

// In archive intervals. A writer may miss one interval without being replaced.
constexpr int kTakeoverIntervals = 2;
// Added for a member that was down or behind, so that a better placed one comes first.
constexpr int kBadlyPlacedIntervals = 2 * kTakeoverIntervals;
// For each member that should create the timeline before this one.
constexpr int kCreateIntervals = 4;
// Long enough for a member that is on the timeline to take it over and make it recognizable.
constexpr int kUndecidedIntervals = 12;

// How long a claim holds up a member. One that is stopping has only a few seconds.
constexpr std::chrono::seconds kClaimTimeout(10);
constexpr std::chrono::seconds kClaimTimeoutAtStop(2);
// How long a request for a backup waits for a heartbeat that would identify the timeline.
constexpr std::chrono::seconds kMaxRequestWait(15);

// The barriers of the first two may have begun before this member applied its change.
constexpr int kMissedHeartbeats = 3;

bool has_bug(const Situation& now, InjectedBug bug) {
  return KEELSON_INJECTED(now.config.bug == bug);
}

bool stopping(const Situation& now) {
  return now.seen.demand == Demand::kStop;
}

bool has_peers(const Situation& now) {
  return now.seen.members.size() > 1;
}

bool ahead_of_head(const Situation& now) {
  return now.seen.position.revision > now.tip().head.revision;
}

// The member's place in the order in which members act: the leader, then the others by their IDs.
// Each place adds to a delay, so that two members rarely act at once.
int rank(const Situation& now) {
  const Observation& seen = now.seen;
  if (seen.leader == seen.self) return 0;
  const auto comes_first = [&](const model::Member& each) {
    return each.id == seen.leader || each.id < seen.self;
  };
  return static_cast<int>(std::ranges::count_if(seen.members, comes_first));
}

// How long a member without a timeline waits before it claims one.
base::Duration creation_delay(const Situation& now) {
  const bool undecided = timeline_undecided(now);
  if (stopping(now)) {
    // It has no time to wait. It knows that its old timeline is of no use,
    if (left_timeline(now.memory)) return {};
    // or it has changes to save, and no timeline exists that could be its own.
    if (now.seen.has_changes && !undecided) return {};
  }
  const bool peer_may_decide = undecided && has_peers(now);
  const base::Duration to_decide = intervals(now.config, peer_may_decide ? kUndecidedIntervals : 0);
  // A client has asked this very member, so its rank does not count.
  if (backup_requested(now)) return std::min<base::Duration>(to_decide, kMaxRequestWait);
  return intervals(now.config, rank(now) * kCreateIntervals) + to_decide;
}

// By then every other member that can write the timeline has taken it over.
base::Duration time_for_others(const Situation& now) {
  if (!has_peers(now)) return {};
  const int ranks = static_cast<int>(now.seen.members.size());
  return intervals(now.config, ranks + 2 * kTakeoverIntervals);
}

// To take over an unconfirmed timeline is to start a new one, so peers get time to continue it.
base::Duration delay_if_unconfirmed(const Situation& now) {
  return unconfirmed(now) ? time_for_others(now) : base::Duration(0);
}

// How long the head must stand still before a follower takes over without a request.
base::Duration takeover_delay(const Situation& now) {
  int count = rank(now);
  if (!vacant(now)) count += kTakeoverIntervals;
  if (has_bug(now, InjectedBug::kNoTakeoverDelay)) count = rank(now);
  if (has_peers(now) && !well_placed(now)) count += kBadlyPlacedIntervals;
  return intervals(now.config, count) + delay_if_unconfirmed(now);
}

std::string parent_name(const Tip& tip) {
  return tip.head.parent.value_or(Parent()).timeline;
}

}  // namespace

const SearchResult& Situation::search() const {
  KEELSON_CHECK(seen.search.has_value(), "the condition needs a search");
  return *seen.search;
}

const Tip& Situation::tip() const {
  KEELSON_CHECK(memory.tip() != nullptr, "the condition needs a timeline");
  return *memory.tip();
}

const Following& Situation::following() const {
  KEELSON_CHECK(std::holds_alternative<Following>(memory.state), "the condition is a follower's");
  return std::get<Following>(memory.state);
}

const Claiming& Situation::claiming() const {
  KEELSON_CHECK(std::holds_alternative<Claiming>(memory.state), "the condition needs a claim");
  return std::get<Claiming>(memory.state);
}

base::Duration Situation::waited() const {
  KEELSON_CHECK(memory.waiting_since.has_value(), "an observation has started the wait");
  return seen.now - *memory.waiting_since;
}

base::Duration intervals(const Config& config, int count) {
  return count * std::max<base::Duration>(config.interval, std::chrono::seconds(1));
}

const std::optional<Parent>& left_timeline(const Memory& memory) {
  KEELSON_CHECK(memory.tip() == nullptr, "only a member without a timeline has left one");
  if (const auto* claiming = std::get_if<Claiming>(&memory.state)) return claiming->left;
  return std::get<Searching>(memory.state).left;
}

Parent parent_of_new_timeline(const Situation& now) {
  return left_timeline(now.memory).value_or(now.search().previous);
}

std::string latest_name(const Situation& now) {
  return std::max(parent_of_new_timeline(now).timeline, now.search().claim);
}

// In any state.

bool backup_requested(const Situation& now) {
  return now.seen.demand == Demand::kBackup;
}

bool lacks_quorum(const Situation& now) {
  return !now.seen.position.current;
}

bool has_timeline(const Situation& now) {
  return now.memory.tip() != nullptr;
}

bool is_writer(const Situation& now) {
  return std::holds_alternative<Writing>(now.memory.state);
}

bool search_omitted(const Situation& now) {
  return !now.seen.search.has_value();
}

bool timeline_found(const Situation& now) {
  if (search_omitted(now)) return false;
  return now.search().found.has_value();
}

bool claim_pending(const Situation& now) {
  const std::string& claim = now.search().claim;
  if (claim.empty()) return false;
  if (has_bug(now, InjectedBug::kClaimsIgnored)) return false;
  const auto known = now.memory.claims.find(claim);
  KEELSON_CHECK(known != now.memory.claims.end(), "each claim that a search shows is remembered");
  const std::optional<base::MonotonicTime>& first_seen = known->second;
  if (!first_seen) return false;
  return now.seen.now - *first_seen < (stopping(now) ? kClaimTimeoutAtStop : kClaimTimeout);
}

bool compares_histories(const Situation& now) {
  return !has_bug(now, InjectedBug::kHistoryIgnored);
}

// Without a timeline.

bool denial_may_hide_timeline(const Situation& now) {
  const SearchResult& search = now.search();
  if (search.denied.ok()) return false;
  if (search.found && search.found->confirmed) return false;
  KEELSON_CHECK(now.memory.started.has_value(), "the first observation is remembered");
  return now.seen.now - *now.memory.started < intervals(now.config, kUndecidedIntervals);
}

bool timeline_undecided(const Situation& now) {
  return now.search().undecided && !left_timeline(now.memory);
}

bool may_be_stale(const Situation& now) {
  // A member that stops cannot wait for a quorum. The timeline that it has just left vouches for
  // it.
  if (stopping(now) && left_timeline(now.memory)) return false;
  return !now.search().current || lacks_quorum(now);
}

bool creation_delayed(const Situation& now) {
  return now.waited() < creation_delay(now);
}

bool claim_outranked(const Situation& now) {
  if (has_bug(now, InjectedBug::kClaimsIgnored)) return false;
  return now.claiming().timeline <= latest_name(now);
}

// On a timeline.

bool found_has_same_parent(const Situation& now) {
  KEELSON_CHECK(timeline_found(now), "there is a second timeline to compare with");
  return parent_name(*now.search().found) == parent_name(now.tip());
}

bool head_lost(const Situation& now) {
  return !now.seen.head.ok();
}

bool history_differs(const Situation& now) {
  return now.seen.match == Match::kDifferent && compares_histories(now);
}

bool head_names_self(const Situation& now) {
  return now.tip().head.writer_id == now.config.writer_id;
}

bool head_names_other(const Situation& now) {
  if (has_bug(now, InjectedBug::kWriterStays)) return false;
  return !head_names_self(now);
}

bool dated_ahead(const Situation& now) {
  if (has_bug(now, InjectedBug::kFutureHeadExtended)) return false;
  return now.tip().head.latest_time() > now.seen.position.time + kMaxClockSkew;
}

bool dated_plausibly(const Situation& now) {
  return !dated_ahead(now);
}

bool unconfirmed(const Situation& now) {
  return !now.tip().confirmed;
}

bool never_advanced(const Situation& now) {
  return now.tip().head.heartbeats == 0;
}

// As a follower.

bool vacant(const Situation& now) {
  const bool released = now.tip().head.writer_id.empty();
  return released || now.following().writer == Following::Writer::kGone;
}

bool writer_omits_changes(const Situation& now) {
  return now.following().missed >= kMissedHeartbeats;
}

bool writer_is_known_peer(const Situation& now) {
  return now.seen.of_peer && now.tip().confirmed;
}

bool only_self_encrypts(const Situation& now) {
  return now.seen.encrypts && !now.tip().head.encrypted;
}

bool writer_active(const Situation& now) {
  if (now.following().writer != Following::Writer::kRunning) return false;
  if (now.following().missed > 0) return false;
  return now.waited() <= intervals(now.config, 1);
}

bool others_had_their_chance(const Situation& now) {
  return now.waited() >= time_for_others(now);
}

bool request_has_waited(const Situation& now) {
  return now.waited() >= std::min<base::Duration>(delay_if_unconfirmed(now), kMaxRequestWait);
}

bool confirmation_too_slow(const Situation& now) {
  if (now.tip().confirmed) return false;
  return std::min(now.waited(), intervals(now.config, 1)) > kMaxRequestWait;
}

bool has_reason_to_write(const Situation& now) {
  if (now.seen.position.current) return true;
  // Without a quorum, the last changes are still worth saving.
  return now.tip().confirmed && ahead_of_head(now);
}

bool succeeded_writer_as_leader(const Situation& now) {
  const bool leads = now.seen.leader == now.seen.self;
  return leads && now.memory.last_leader == now.tip().head.writer_member;
}

bool well_placed(const Situation& now) {
  return !ahead_of_head(now) || now.seen.has_next_time;
}

bool takeover_delay_over(const Situation& now) {
  return now.waited() >= takeover_delay(now);
}

// As a follower that is stopping.

bool nothing_to_save(const Situation& now) {
  if (has_bug(now, InjectedBug::kLastChangesDropped)) return true;
  const bool behind_head = now.seen.position.revision < now.tip().head.revision;
  return behind_head || !now.seen.has_changes;
}

bool may_extend(const Situation& now) {
  return now.tip().confirmed && dated_plausibly(now);
}

bool writer_of_same_store(const Situation& now) {
  // Whoever writes a confirmed timeline of an SQL store uses the same database.
  if (now.config.shared) return true;
  return now.seen.of_peer || now.tip().head.writer_member == now.seen.self;
}

bool has_next_revision(const Situation& now) {
  return now.seen.has_next;
}

bool peer_is_writing(const Situation& now) {
  if (!now.seen.of_peer) return false;
  if (vacant(now)) return false;
  if (now.following().writer != Following::Writer::kRunning) return false;
  return now.waited() < intervals(now.config, kTakeoverIntervals);
}

}  // namespace keelson::backup::election
