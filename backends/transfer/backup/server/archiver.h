// Finds the timeline that holds this member's history, and decides whether this member writes it.
//
// There is no lock. The head names the writer; the others watch it and take over when it stops
// moving. Two writers at once do no harm, because segments are never replaced, and the one whose
// head was overwritten stands down. See docs/decisions/0014-backup-timelines.md.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "backends/transfer/backup/server/timeline_search.h"

namespace keelson::backup {

// One thread, except for keep_time() and hurry(); the calls block on the destination.
class Archiver {
 public:
  // Call it on the thread that owns the runtime's random source.
  Archiver(const Context& context, ChangeBuffer& buffer);

  // Reads the head, and extends the timeline if this member is, or should become, its writer.
  // With `force` it takes over from a peer at once. From any other process it takes over only
  // once that is known to be dead, so the step must be repeated until active().
  absl::Status step(bool force);
  // Passes a read barrier and samples users and roles, so that changes are dated closely. Call it
  // twice a second, from a thread that never waits for the destination.
  void keep_time();
  // The next head that this member writes has at least this Head::broken_at.
  void set_broken_at(absl::Time time) {
    if (tip_) tip_->head.broken_at = std::max(tip_->head.broken_at, time);
  }
  // Call it when the shutdown begins. See LocalHistory::hurry().
  void hurry() { history_.hurry(); }
  // The last call: archives what this member has beyond the head, whoever the writer is, and
  // releases the timeline.
  absl::Status finish();

  // Nothing until a timeline is found or created.
  const std::optional<Tip>& tip() const { return tip_; }
  // Options::location, or "" until it is known.
  const std::string& location() const { return ownership_.location(); }
  bool active() const { return tip_ && tip_->head.writer_id == writer_.id(); }

 private:
  // Looks for the newest timeline of this history that is newer than the current one.
  absl::StatusOr<SearchResult> search();
  void search_soon() { next_search_ = context_.runtime.clock.now() + intervals(1); }
  // Moves to the newest timeline of this history, and merges those that started together with it.
  absl::Status converge_timelines();
  // Ends the timeline that this member writes.
  absl::Status merge_into(const Tip& newer);
  // Sets Head::merged_into for a writer that died before it could move to this timeline.
  absl::Status merge_if_stale(const std::string& older);
  absl::Status follow(bool force);
  absl::Status join_or_create(bool force);
  absl::Status create_if_due(const SearchResult& result, bool force);
  void join(Tip tip);
  bool leave_if_went_back();
  // `same_history`: this member has all changes of the head that it saw last.
  void leave(const std::string& reason, bool same_history);
  // Also prevents joining it again, although it holds a prefix of this history.
  void abandon(const std::string& reason);
  // False if the writer keeps archiving all that it has, but not this member's changes.
  bool observe(Head head, const Position& position);
  absl::Status write_if_due(const Position& position, bool force);
  absl::Status save_last_changes(const Position& position, bool future);
  absl::Status handle_future_head(bool force);
  bool should_take_over(const Position& position, bool elected) const;
  bool is_outdated(const Head& head) const;
  bool vacant() const { return outdated_ || tip_->head.writer_id.empty(); }
  bool alone() const { return context_.cluster.members().size() <= 1; }
  // 0 for the member that should write; the others wait longer, each by a different amount.
  int rank() const;
  // In intervals: by then every other member that can write the timeline has taken it over.
  int takeover_by_others() const;
  bool leads() const;
  base::Duration intervals(int count) const;
  base::Duration waited() const { return context_.runtime.clock.now() - waiting_since_; }

  const Context& context_;
  ChangeBuffer& buffer_;
  LocalHistory history_;
  AuthHistory auth_;
  TimelineWriter writer_;
  Ownership ownership_;
  std::optional<Tip> tip_;
  std::optional<Parent> parent_;  // the timeline that this member has left, until it has another
  bool finishing_ = false;
  // When the writer last made progress, or since when there has been no timeline.
  base::MonotonicTime waiting_since_;
  Revision owed_ = 0;         // a revision of this member that the writer has yet to archive
  int missed_ = 0;            // the writer's heartbeats since then
  bool moved_ = false;        // the head, since this member joined
  bool outdated_ = false;     // the head was old already when this member joined, and has not moved
  MemberId leader_;           // the last one that this member has seen
  bool failed_ = true;        // the previous step, so that the wait starts anew
  bool was_current_ = false;  // at the previous step without a timeline
  std::set<std::string> abandoned_;  // see SearchScope
  base::MonotonicTime first_step_, next_search_;
};

}  // namespace keelson::backup
