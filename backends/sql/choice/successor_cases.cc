#include "backends/sql/choice/successor_cases.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "api/base/case_table.h"
#include "api/base/check.h"
#include "backends/sql/choice/read_only_cases.h"

namespace keelson::sql::rule {

namespace {

// The copies of the highest visible epoch compete. Replicas count too: one may be the only witness
// of a takeover.
struct Contest {
  const Memory& memory;
  const Situation& situation;
  const Copies& copies;
  ClusterId store;

  const Copy* best = nullptr;         // the first with the strongest claim; null without copies
  Claim claim = Claim::kNone;         // of that one
  const Copy* equal = nullptr;        // another with the same claim
  const Copy* conflicting = nullptr;  // one with another takeover of that epoch

  const Observation& newest() const { return *copies.front().seen; }
  const Copy& successor() const {
    KEELSON_CHECK(conflicting == nullptr, "guarantee 2: no successor beside a conflict");
    KEELSON_CHECK(claim != Claim::kNone, "a successor has a claim");
    KEELSON_CHECK(equal == nullptr, "a successor is the only one with its claim");
    return *best;
  }
};

void compare_claims(Contest& contest) {
  for (const Copy& each : contest.copies) {
    const Takeover& latest = contest.newest().takeover;
    KEELSON_CHECK(each.seen->takeover.epoch <= latest.epoch, "the copies descend by epoch");
    if (each.seen->takeover.epoch < latest.epoch) return;
    if (each.seen->takeover != latest) {
      contest.conflicting = &each;
      return;
    }
    const Claim claim = claim_of(contest.memory, contest.situation, each);
    if (contest.best == nullptr || claim < contest.claim) {
      contest.best = &each;
      contest.claim = claim;
      contest.equal = nullptr;
    } else if (claim == contest.claim && !contest.situation.several_primaries) {
      contest.equal = &each;
    }
  }
}

// Conditions without a successor.

bool no_copy(const Contest& contest) {
  return contest.copies.empty();
}

bool none_writable(const Contest& contest) {
  return std::ranges::none_of(contest.copies, &Copy::writable);
}

bool takeovers_conflict(const Contest& contest) {
  return contest.conflicting != nullptr;
}

bool no_claim(const Contest& contest) {
  return contest.claim == Claim::kNone;
}

bool best_is_read_only(const Contest& contest) {
  return !contest.best->writable;
}

bool best_is_former_primary(const Contest& contest) {
  return is_former_primary(contest.memory, *contest.best);
}

bool claims_tie(const Contest& contest) {
  return contest.equal != nullptr;
}

// Conditions of the successor.

// Only at home does a former primary have a claim. A proxy falls back to one whenever the current
// primary restarts.
bool is_failback(const Contest& contest) {
  return is_former_primary(contest.memory, contest.successor());
}

bool no_failback(const Contest& contest) {
  return !is_failback(contest);
}

bool successor_is_home(const Contest& contest) {
  return contest.successor().home;
}

// Whether it has all that the instance may have acknowledged or read.
bool successor_lacks_nothing(const Contest& contest) {
  const Observation& seen = *contest.successor().seen;
  if (contest.situation.starting) {
    // The position is old, and the others may have gone on at home, unless they are known to have
    // moved here. A store without a takeover has never been served.
    const bool ever_served = seen.takeover.epoch != 0;
    if (ever_served && contest.claim != Claim::kTakenOver) return false;
    // Without a memory, the instance knows of no write.
    if (contest.memory.cluster == ClusterId()) return true;
  }
  // Only the same server has appended since, so what it truncated was the same history.
  if (seen.history == History::kUnknown) return seen.takeover == contest.memory.takeover;
  return seen.history == History::kSame;
}

bool home_works(const Contest& contest) {
  return find_working_home(contest.memory, contest.copies) != nullptr;
}

base::Duration grace_period(const Contest& contest) {
  return is_failback(contest) ? 2 * contest.situation.grace : contest.situation.grace;
}

bool grace_period_over(const Contest& contest) {
  const std::optional<base::MonotonicTime>& since = contest.memory.home_away_since;
  KEELSON_CHECK(since.has_value(), "the grace period runs while home does not work");
  return contest.situation.now - *since >= grace_period(contest);
}

// Outcomes.

Choice use_successor(const Contest& contest) {
  KEELSON_CHECK(contest.successor().writable, "only a writable copy has a claim");
  return accept(Choice::Action::kUse, contest.successor());
}

Choice use_read_only(const Contest& contest) {
  return choose_read_only(contest.memory, contest.situation, contest.copies, contest.store);
}

Choice wait_for_home(const Contest& contest) {
  const char* flaw =
      is_failback(contest) ? " is a former primary" : " may lack acknowledged writes";
  return {.action = Choice::Action::kWait,
          .server = {},
          .reason = absl::StrCat(name_of(*contest.successor().seen), flaw, "; waiting ",
                                 grace_period(contest) / std::chrono::seconds(1),
                                 " s for the current primary to return")};
}

Choice refuse_no_copy(const Contest& contest) {
  return refuse(describe_servers(contest.situation, contest.store));
}

Choice ask_operator(const std::string& reason) {
  return refuse(reason +
                "; to decide, stop the servers whose data is not wanted, and run `keelson "
                "bump-revision` with a URL that names only the one to keep");
}

Choice refuse_conflict(const Contest& contest) {
  return ask_operator(absl::StrCat(name_of(contest.newest()), " and ",
                                   name_of(*contest.conflicting->seen),
                                   " were each taken over without the other"));
}

Choice refuse_older_data(const Contest& contest) {
  return ask_operator(name_of(contest.newest()) +
                      " has the latest takeover but is read-only, and the writable one has older "
                      "data: promote it, or remove it from the URL");
}

Choice refuse_former_primary(const Contest& contest) {
  return ask_operator(name_of(*contest.best->seen) +
                      " is a former primary, and the current one is not available");
}

Choice refuse_rival(const Contest& contest) {
  return ask_operator(name_of(*contest.best->seen) +
                      " already accepted writes beside the primary, which is not available");
}

Choice refuse_tie(const Contest& contest) {
  return ask_operator(absl::StrCat("both ", name_of(*contest.best->seen), " and ",
                                   name_of(*contest.equal->seen),
                                   " accept writes, and either may be the primary"));
}

Choice refuse_split(const Contest& contest) {
  const Copy& home = *find_working_home(contest.memory, contest.copies);
  return ask_operator(absl::StrCat(name_of(*contest.successor().seen),
                                   " has taken over without writes that ", name_of(*home.seen),
                                   " has, which still accepts more"));
}

constexpr base::Case<Contest, Choice (*)(const Contest&)> kSuccessorCases[] = {
    // No server that has answered has the store.
    {"no copy", {no_copy}, refuse_no_copy},
    // Reads may still be possible, by the table in read_only_cases.cc.
    {"all read-only", {none_writable}, use_read_only},
    // Each may have writes that the other lacks (guarantee 2).
    {"conflicting takeovers", {takeovers_conflict}, refuse_conflict},
    // The writable copy has missed a takeover (guarantee 2).
    {"latest takeover is read-only", {no_claim, best_is_read_only}, refuse_older_data},
    // It lacks the writes since the takeover that this instance remembers.
    {"only a former primary", {no_claim, best_is_former_primary}, refuse_former_primary},
    // It stopped replicating long before home failed.
    {"only a rival", {no_claim}, refuse_rival},
    // Instances that guessed could guess differently.
    {"equal claims", {claims_tie}, refuse_tie},

    // From here on there is a successor.

    // If home has lost writes, no wait brings them back (guarantee 1).
    {"stay at home", {no_failback, successor_is_home}, use_successor},
    // A move loses nothing, as in a switchover.
    {"move without loss", {no_failback, successor_lacks_nothing}, use_successor},
    // A move would give up writes that are not lost, and to stay would split the store.
    {"split brain", {home_works}, refuse_split},
    // Home is taken to be gone for good (guarantee 1).
    {"move after the grace period", {grace_period_over}, use_successor},
    // Home may only be restarting.
    {"grace period", {base::otherwise}, wait_for_home},
};

}  // namespace

const Copy* find_working_home(const Memory& memory, const Copies& copies) {
  for (const Copy& each : copies) {
    const bool writable_home = each.home && each.writable;
    if (writable_home && !is_former_primary(memory, each)) return &each;
  }
  return nullptr;
}

Choice choose_among_copies(const Memory& memory, const Situation& situation, const Copies& copies,
                           ClusterId store) {
  Contest contest{memory, situation, copies, store};
  compare_claims(contest);
  return base::select_case(kSuccessorCases, contest).outcome(contest);
}

}  // namespace keelson::sql::rule
