// The conditions of the tables in cases.cc, and the delays that they rest on. Pure.
#pragma once

#include <optional>
#include <string>

#include "backends/transfer/backup/election/state.h"

namespace keelson::backup::election {

// All that a decision may depend on. `memory` already includes what `seen` has shown.
struct Situation {
  const Config& config;
  const Memory& memory;
  const Observation& seen;

  const SearchResult& search() const;  // REQUIRES: the observation has one
  const Tip& tip() const;              // REQUIRES: Following or Writing
  const Following& following() const;  // REQUIRES: Following
  const Claiming& claiming() const;    // REQUIRES: Claiming
  base::Duration waited() const;       // since Memory::waiting_since
};

// The unit of all delays: the archive interval, but at least a second. With a shorter one, a slow
// request would look like a dead writer.
base::Duration intervals(const Config& config, int count);
// The timeline that the member has left, if any. REQUIRES: Searching or Claiming.
const std::optional<Parent>& left_timeline(const Memory& memory);
// What a new timeline descends from, and the name that it must sort after. REQUIRES: likewise.
Parent parent_of_new_timeline(const Situation& now);
std::string latest_name(const Situation& now);

// In any state.

bool backup_requested(const Situation& now);
bool lacks_quorum(const Situation& now);  // the read barrier failed, so the member may be behind
bool has_timeline(const Situation& now);
bool is_writer(const Situation& now);
bool search_omitted(const Situation& now);
bool timeline_found(const Situation& now);  // if the member has one, then a newer one
// The search shows a claim of another member that has not expired. REQUIRES: a search.
bool claim_pending(const Situation& now);
// False only with an injected bug.
bool compares_histories(const Situation& now);

// Without a timeline.

// A head could not be read, no confirmed timeline was found, and the process started recently.
bool denial_may_hide_timeline(const Situation& now);
// A timeline may be this store's but cannot be compared, and the member has not just left one.
bool timeline_undecided(const Situation& now);
// A barrier failed, and nothing else shows that this member's data is recent enough for a timeline.
bool may_be_stale(const Situation& now);
// Other members still have time to create or continue a timeline.
bool creation_delayed(const Situation& now);
// The member's own claim does not sort after all other names. REQUIRES: Claiming.
bool claim_outranked(const Situation& now);

// On a timeline.

bool found_has_same_parent(const Situation& now);  // REQUIRES: timeline_found()
bool head_lost(const Situation& now);              // it is missing or damaged
bool history_differs(const Situation& now);
bool head_names_self(const Situation& now);
bool head_names_other(const Situation& now);  // or nobody
bool dated_ahead(const Situation& now);       // by more than kMaxClockSkew, on this member's clock
bool dated_plausibly(const Situation& now);   // the opposite
bool unconfirmed(const Situation& now);       // see Tip::confirmed
bool never_advanced(const Situation& now);    // it has had no heartbeat since its creation

// As a follower.

bool vacant(const Situation& now);  // its writer has released it, or was gone at the join
bool writer_omits_changes(const Situation& now);  // several heartbeats in a row have lacked them
bool writer_is_known_peer(const Situation& now);  // and the timeline is confirmed
bool only_self_encrypts(const Situation& now);
// The head has moved within the last interval, and its last heartbeat lacked nothing.
bool writer_active(const Situation& now);
// Every other member that is able to write the timeline has had time to take it over.
bool others_had_their_chance(const Situation& now);
// The timeline is confirmed, or peers have had as long to continue it as a request may wait.
bool request_has_waited(const Situation& now);
// The timeline is unconfirmed, and both the interval and the wait so far exceed a request's limit.
bool confirmation_too_slow(const Situation& now);
// The member has a quorum, or else changes that a confirmed timeline lacks.
bool has_reason_to_write(const Situation& now);
bool succeeded_writer_as_leader(const Situation& now);
// The member has all changes after the head, if there are any, and knows their times.
bool well_placed(const Situation& now);
bool takeover_delay_over(const Situation& now);

// As a follower that is stopping.

bool nothing_to_save(const Situation& now);
bool may_extend(const Situation& now);            // the timeline is confirmed and dated plausibly
bool writer_of_same_store(const Situation& now);  // a peer, or an earlier process of this member
bool has_next_revision(const Situation& now);     // the one after the head is not compacted
bool peer_is_writing(const Situation& now);

}  // namespace keelson::backup::election
