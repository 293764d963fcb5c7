// Finds the timeline that a member should continue. Equal data does not show that, because a copy
// of the store has it too. Thread-safe; the calls block on the destination. See
// docs/decisions/0014-backup-timelines.md.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backends/backup/server/timeline_writer.h"

namespace keelson::backup {

// The value of Head::raft_state. A copy of a cluster may reach an equal one, so that shows the
// writer to be a peer only in a head that was written while this member was running.
std::string raft_state(const Context& context);
bool has_same_raft_state(const Context& context, const Head& head);
// Whether the ID of the writer is that of another member. A copy of a cluster has the same IDs.
bool written_by_peer(const Context& context, const Head& head);

struct SearchScope {
  std::string location;                    // of this member's store
  std::string after;                       // older timelines are skipped; "": none is
  const std::set<std::string>& abandoned;  // these are skipped too
  const std::set<std::string>& earlier;    // those that existed when this member started
  bool unconfirmed = true;                 // also find those that may be of a copy
  bool unconfirmed_of_peers = false;       // likewise, if written_by_peer()
};

struct SearchResult {
  std::optional<Tip> found;  // the newest one that holds a prefix of this history
  std::string previous;      // otherwise this store's last one, if its last revision is compacted
  bool undecided = false;    // one may be this cluster's, but its last revision is compacted
  absl::Status denied;       // one may be, but permission to read it was denied
};

absl::StatusOr<SearchResult> search_timelines(const Context& context, LocalHistory& history,
                                              const SearchScope& scope);

// The timelines that the store at `location` is on or has left, and that no other has taken over.
absl::StatusOr<std::vector<Tip>> own_timelines(const Context& context, const std::string& location);

// The timeline that `keelson restore` created this store from; "" if none.
absl::StatusOr<std::string> restored_from(const Context& context);

}  // namespace keelson::backup
