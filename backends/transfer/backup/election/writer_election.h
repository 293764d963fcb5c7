// Decides which timeline a member is on, and whether it is the writer. Like raft/core it is pure:
// it does no I/O and reads no clock. server/archiver.h observes for it and executes its actions.
// docs/decisions/0014-backup-timelines.md has the reasons.
//
//   Searching <---> Claiming ---> Following <---> Writing
//
// Any state moves to Following when a search finds a timeline, and to Searching when it leaves one.
//
// Invariants, which tests/backends/transfer/backup/sim checks:
//   B1  A segment continues the history of the one before. A member leaves any other history.
//   B2  A copy of a store never writes the timeline of its original.
//   B3  Members that start timelines together use only one of them, unless two of them stall for
//       longer than a claim lasts. Only the newest claim becomes a timeline, and only if a search
//       after the claim found none. A takeover follows a search that found nothing newer.
//   B4  A working writer is replaced only by its successor as leader, or on request.
//   B5  Once faults end, there is one writer, and it archives every change. Two at once do no harm.
//   B6  No member extends a timeline that is dated more than kMaxClockSkew after its clock.
//   B7  A member that stops cleanly leaves no change unarchived, unless a running peer has it.
//   B8  A revision that could be restored stays so, however late a write of any member arrives.
//       That is up to the readers: see choose_chains() in format/catalog.h.
//   B9  A member that has seen a head does not go back to an earlier one.
//   B10 No member warns about missing writes unless its store was set back or copied.
#pragma once

#include <map>
#include <variant>

#include "backends/transfer/backup/election/observation.h"

namespace keelson::backup {

// See api/base/injected_bug.h.
enum class InjectedBug : uint8_t {
  kNone,
  kHistoryIgnored,
  kCopyConfirmed,
  kClaimsIgnored,
  kNoTakeoverDelay,
  kWriterStays,
  kFutureHeadExtended,
  kLastChangesDropped,
  kLateHeadTrusted,
};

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
  Parent parent = {};

  bool ends_step() const { return kind <= kAppend; }
};

// Not thread-safe.
class WriterElection {
 public:
  struct Config {
    std::string writer_id, member_name;      // as in Head
    base::Duration interval;                 // between steps
    bool has_leader = true, shared = false;  // as in Options
    InjectedBug bug = InjectedBug::kNone;
  };
  explicit WriterElection(Config config) : config_(std::move(config)) {}

  // The search that the next observation must include, if any. Valid until the next call.
  std::optional<SearchScope> due_search(base::MonotonicTime now, Demand demand) const;
  // Whether `head`, which was just read, lacks changes that the head of tip() has. It is then the
  // late write of a member that died or was paused. REQUIRES: tip().
  bool is_late(const Head& head, Match match) const;
  Action decide(const Observation& seen);

  // Also after a kCreate that wrote no head, so that a retry leaves no further claim behind.
  void on_claimed(const std::string& timeline);
  void on_created(Tip tip) { become(Following{std::move(tip)}); }
  // Also after kAdvance has failed, with the last head that was written.
  void on_written(Tip tip);
  // A failure of the destination may have held up the others too, so the wait for them restarts.
  void on_failure() { waiting_since_.reset(); }

  const Tip* tip() const;  // null without a timeline
  bool writing() const { return std::holds_alternative<Writing>(state_); }

 private:
  struct Searching {
    std::optional<Parent> left;  // the timeline that this member was on
  };
  struct Claiming {
    std::optional<Parent> left;
    std::string timeline;
  };
  struct Following {
    // Since this member joined, the head has moved (kRunning), or it was old by then (kGone).
    enum Writer : uint8_t { kUnknown, kRunning, kGone };
    Tip tip;
    Writer writer = kUnknown;
    Revision owed = 0;  // a revision of this member that the writer has yet to archive
    int missed = 0;     // the writer's heartbeats since then

    bool vacant() const { return writer == kGone || tip.head.writer_id.empty(); }
  };
  struct Writing {
    Tip tip;
  };
  using State = std::variant<Searching, Claiming, Following, Writing>;

  Action step(Searching& state, const Observation& seen);
  Action step(Claiming& state, const Observation& seen);
  Action step(Following& state, const Observation& seen);
  Action step(Writing& state, const Observation& seen);
  // Updates `tip`, or returns the action with which this member has left it.
  std::optional<Action> check_timeline(Tip& tip, const Observation& seen);
  Action watch_writer(const Following& state, const Observation& seen);
  Action save_last_changes(const Following& state, const Observation& seen);
  bool takeover_due(const Following& state, const Observation& seen) const;
  Action take_over(const Observation& seen);

  void become(State state);
  Action join(const Observation& seen);
  // Both histories are known to be equal up to the revision `common`.
  Action leave(const Observation& seen, absl::Status reason, Revision common);
  // Leaves one with a prefix of this history: for good, unless it was only unconfirmed.
  Action abandon(const Observation& seen, const std::string& reason);

  // Whether the search has shown a claim of another member that has not expired.
  bool contested(const Observation& seen) const;
  bool dated_ahead(const Observation& seen) const;
  base::Duration intervals(int count) const;
  base::Duration waited(const Observation& seen) const { return seen.now - *waiting_since_; }

  const Config config_;
  State state_;
  // The first observation in this state, or after the writer's last progress or a failure.
  std::optional<base::MonotonicTime> waiting_since_;
  std::optional<base::MonotonicTime> started_;
  base::MonotonicTime next_search_;
  MemberId last_leader_;
  std::set<std::string> abandoned_;
  std::map<std::string, std::optional<base::MonotonicTime>> claims_;  // first seen; none: expired
};

}  // namespace keelson::backup
