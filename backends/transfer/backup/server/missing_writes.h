// Decides whether a store lacks writes that its own backups have. Pure.
// docs/decisions/0014-backup-timelines.md has the reasons.
//
// A start decides before it serves, if the destination responds; start_review.h observes for that.
// A running store decides before a writer first advances a timeline, and can only warn;
// missing_writes_monitor.h observes for that. The warning is stored in that timeline, and later
// timelines of the store inherit it until an operator dismisses it or restores.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {

// How the store of this process came to its state.
struct StoreOrigin {
  bool empty = false;   // it had no writes when the process started, and joined no cluster
  bool chosen = false;  // see MemberState::chosen_by_operator()
  // This instance has bumped the revision, or has seen its database go back.
  bool noticed_loss = false;
};

// A timeline at the destination, as this store sees it.
struct RelatedTimeline {
  std::string name;
  Head head;
  bool same_cluster = false;  // it has this store's cluster ID
  bool same_place = false;    // a store has written it from where this one is; see Options::place
  bool renamed = false;       // its writer has this member's ID, but another name
};

// The timelines that this store was on last, before `own`: at most two of `others`.
std::vector<RelatedTimeline> choose_predecessors(const std::string& own, const Head& own_head,
                                                 std::span<const RelatedTimeline> others);

// Whether this store's cluster has written one of `others` from this place, before `later`.
bool ran_here_before(const RelatedTimeline& later, std::span<const RelatedTimeline> others);

// Whether the store has the last change that a timeline can restore.
enum class Coverage : uint8_t {
  kHas,
  kUnknown,  // that revision is compacted
  kLacks,
  kLostBeforeBump,  // an SQL store lacked it when its revision was bumped
};

struct Predecessor {
  RelatedTimeline timeline;
  Coverage coverage = Coverage::kUnknown;
  Revision last_revision = 0;  // the newest restore point; 0 if there is none
  absl::Time last_time = {};
  bool tables_replaced = false;             // since it was written, as by loading a dump
  std::vector<MissingWrites> missing = {};  // what its store lacked
  bool has_what_it_lacked = false;          // this store has the last change of one of those
  bool store_ran_before = false;            // this store's cluster has written an earlier timeline
};

// What the store lacks of a predecessor and of the timelines before it. Empty if the store was
// restored on purpose.
std::vector<MissingWrites> find_missing_writes(const StoreOrigin& origin,
                                               const Predecessor& predecessor, absl::Time now);

// A timeline of the same cluster or place, as a start sees it. Only its head counts, because to
// list its changes takes too long.
struct ComparedTimeline {
  RelatedTimeline timeline;
  Coverage coverage = Coverage::kUnknown;
  std::vector<MissingWrites> missing = {};  // what its store lacked
};

// What a store lacks that has not served since its start, and therefore need not serve. Until
// MissingWrites::warn_from, another store may prove to be writing that timeline. `all` is oldest
// first. `can_fail_over`: its database can lose writes without a mistake of the operator.
std::vector<MissingWrites> find_missing_at_start(const StoreOrigin& origin, bool can_fail_over,
                                                 std::span<const ComparedTimeline> all,
                                                 absl::Time now);

// Whether a running store has continued the timeline, whose head is `head`. Its writes are then not
// lost: this store is a copy, or another cluster with the same ID.
bool is_served_elsewhere(const MissingWrites& missing, const Head& head);

}  // namespace keelson::backup
