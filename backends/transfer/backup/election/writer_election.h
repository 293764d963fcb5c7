// Decides which timeline a member is on, and whether it is the writer. Like raft/core it is pure:
// it does no I/O and reads no clock. server/archiver.h observes for it and executes its actions.
// docs/glossary.md has the words, and docs/decisions/0014-backup-timelines.md the design.
//
// A member takes one step per archive interval:
//
//   1. begin_step() says whether the step runs at all.        The table is in step_cases.cc.
//   2. decide() answers an observation with an action. This
//      is repeated until an action ends the step.             The tables are in cases.cc.
//   3. end_step() says what is left to do.                    The table is in step_cases.cc.
//
// If an observation or an action fails, on_failure() ends the step instead.
//
// The states (state.h), and what moves a member between them:
//
//   Searching -> Claiming    on_claimed(): it has reserved a name for a new timeline
//   Claiming  -> Searching   the claim has won or lost; if it has won, on_created() follows
//   Searching -> Following   on_created(), or a search has found a timeline
//   Following -> Writing     on_written(), with a head that names this process
//   Writing   -> Following   the head names another process or none
//
// From Following and Writing, a member also follows a newer timeline that a search finds, and goes
// back to Searching when it leaves its own.
//
// Invariants, which tests/backends/transfer/backup/sim checks:
//   B1  A segment continues the history of the one before. A member leaves any other history.
//   B2  A copy of a store never writes the timeline of its original.
//   B3  Members that start timelines together use only one of them, so a restore need not ask
//       which is meant. Only the newest claim becomes a timeline, and only if a search after the
//       claim found none. A takeover follows a search that found nothing newer.
//   B4  A working writer is replaced only by its successor as leader, on request, or if it writes
//       plaintext beside a member that encrypts.
//   B5  Once faults end, there is one writer, and it archives every change. Two at once do no harm.
//   B6  No member extends a timeline that is dated more than kMaxClockSkew after its clock.
//   B7  A member that stops cleanly leaves no change unarchived, unless a running peer has it.
//   B8  A revision that could be restored stays so, however late a write of any member arrives.
//       That is up to the readers: see choose_chains() in format/catalog.h.
//   B9  A member that has seen a head does not go back to an earlier one.
//   B10 No member warns about missing writes unless its store was set back or copied.
//
// B3 has three exceptions. A second timeline costs the operator a choice, whereas a write to the
// wrong one destroys backups, and no timeline at all loses changes. So B3 yields to the others:
//   a. A clock has jumped, the store was copied or set back, or the destination was emptied. B1, B2
//      or B6 may then forbid the old timeline, or it is gone.
//   b. A member starts beside a timeline that it cannot recognize as its own, because the head's
//      revision is compacted or the member's location is not recorded there. It waits for a peer
//      to continue that timeline, but not for ever (B5).
//   c. Two members stall for longer than a claim lasts. Their timelines are then merged.
// The simulation does not check B3 in runs with a or b. It makes no exception for c.
//
// B8 and B9 presuppose that the destination keeps its files.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "backends/transfer/backup/election/state.h"
#include "backends/transfer/backup/election/step_cases.h"

namespace keelson::backup {

namespace election {
enum class Verdict : uint8_t;
}

struct Action {
  enum Kind : uint8_t {
    // These end a step.
    kWait,
    kRetry,    // wait, but only briefly: another member is starting a timeline
    kRefuse,   // fail with `reason`
    kAdvance,  // archive the changes and write the head, then call on_written()
    kAppend,   // archive the changes, but leave the head to its writer
    // After these, observe again at once.
    kObserve,
    kJoined,
    kLeft,      // `timeline`, for `reason`, which is DataLoss if the head is lost
    kClaim,     // claim a name that sorts after `timeline`, then call on_claimed()
    kWithdraw,  // remove the claim `timeline`
    kCreate,    // write the head of `timeline`, then call on_created(); `reason` may name a gap
    kRelease,   // write the head with no writer, then call on_written()
    kMerge,     // archive as far as the timeline that was found, name it in the head, and kRelease
  };
  Kind kind = kWait;
  std::string timeline = {};
  absl::Status reason = {};
  Parent parent = {};               // for kCreate
  std::string_view case_name = {};  // of the row in cases.cc that has decided

  bool ends_step() const { return kind <= kAppend; }
};

// What to do with a head that is earlier than one which the member has seen.
enum class LateHead : uint8_t {
  kIgnore,  // observe the known head in its place
  kAccept,
  kFail,  // the step fails with the error of the read
};

// `last_segment` is the result of reading the last segment of the known head, or OK if it has none.
LateHead judge_late_head(const absl::Status& last_segment);

// Not thread-safe.
class WriterElection {
 public:
  using Config = election::Config;
  explicit WriterElection(Config config) : config_(std::move(config)) {}

  StepStart begin_step(const StepRequest& request);

  // The search that the next observation must include, if any. Valid until the next call.
  std::optional<SearchScope> due_search(base::MonotonicTime now, Demand demand) const;
  // Whether `head`, which was just read, lacks changes that the head of tip() has. If so, ask
  // judge_late_head() which of the two belongs in the observation. REQUIRES: tip().
  bool is_late(const Head& head, Match match) const;
  Action decide(const Observation& seen);

  // Also after a kCreate that wrote no head, so that a retry leaves no further claim behind.
  void on_claimed(const std::string& timeline);
  void on_created(Tip tip);
  // Also after kAdvance has failed, with the last head that was written.
  void on_written(Tip tip);

  // Each step that runs ends with one of these two.
  StepEnd end_step(bool has_buffered_changes) const;
  void on_failure();

  const Tip* tip() const { return memory_.tip(); }  // null without a timeline
  // The timeline in which this member's location belongs (B2): tip() if that is confirmed, or null.
  const Tip* own_timeline() const;
  bool writing() const { return std::holds_alternative<election::Writing>(memory_.state); }
  // Whether the last step succeeded, but was held up by a member that is starting a timeline.
  bool retry_soon() const { return step_.held_up; }

 private:
  struct Step {
    StepRequest request;
    std::string timeline;  // at its beginning; "" if there was none
    // What the head of that timeline must say at least, whoever has written it meanwhile.
    absl::Time broken_at = absl::InfinitePast();
    bool held_up = false;
  };

  // The stages of decide(). The tables are consulted between the first two.
  void remember(const Observation& seen);
  Action carry_out(election::Verdict verdict, const Observation& seen);
  void check_action(const Action& action, const Observation& seen) const;

  void remember_head(Tip& tip, const Observation& seen) const;
  void remember_progress(election::Following& state, const Observation& seen);

  void become(election::State state);
  Action join(const Observation& seen);
  Action withdraw();
  Action create(const Observation& seen);
  Action stand_down();
  Action leave_lost_head(const Observation& seen);
  // Both histories are known to be equal up to the revision `common`.
  Action leave(const Observation& seen, absl::Status reason, Revision common);
  // Leaves one with a prefix of this history: for good, unless it was only unconfirmed.
  Action abandon(const Observation& seen, const std::string& reason);
  bool is_renamed_copy(const Observation& seen) const;

  const Config config_;
  election::Memory memory_;
  Step step_;
};

}  // namespace keelson::backup
