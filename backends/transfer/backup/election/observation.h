// What a member learns about itself and the destination before each decision. Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/cluster.h"
#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {

// The state of this member after a read barrier.
struct Position {
  bool current = false;           // the barrier succeeded; otherwise the member may be behind
  absl::Time time;                // before the barrier
  base::MonotonicTime monotonic;  // likewise
  Revision revision = 0;
  Index index;
};

// How a timeline compares with this member's history.
enum class Match : uint8_t {
  kSame,       // it holds a prefix of this history
  kDifferent,  // it is of another cluster, or this one was restored or copied
  kUnknown,    // the head's revision is compacted, or this member is behind
};

// A timeline and its head, as last read or written.
struct Tip {
  std::string timeline;
  Head head;
  bool confirmed = false;         // it is known to be this store's, and not that of its original
  base::MonotonicTime time_seen;  // when this process wrote or first read Head::time
};

struct SearchScope {
  std::string after;                       // older timelines are skipped; "": none is
  const std::set<std::string>& abandoned;  // these are skipped too
  std::string own_claim;
  // An unconfirmed timeline, which may be a copy's, is found only if it is newer than this one
  // and a peer writes it. If this is "", any writer will do.
  std::optional<std::string> unconfirmed_after;
};

struct SearchResult {
  std::optional<Tip> found;  // the newest timeline that holds a prefix of this history
  Parent previous;           // otherwise the one that this store descends from, if that is known
  std::string claim;         // the newest one without a head, other than SearchScope::own_claim
  bool undecided = false;    // one may be this store's, but its Match is kUnknown
  absl::Status denied;       // one may be, but permission to read it was denied
  bool current = true;       // every read barrier succeeded
};

enum class Demand : uint8_t {
  kNone,
  kBackup,  // a client waits for a full backup, so this member should be the writer
  kStop,    // the process is about to exit
};

struct Observation {
  Demand demand = Demand::kNone;
  bool went_back = false;  // an earlier state has replaced the store's; nothing below is valid
  base::MonotonicTime now;
  MemberId self, leader;  // no leader on the SQL backends
  std::vector<model::Member> members;
  bool encrypts = false;               // this member would write encrypted backups
  std::optional<SearchResult> search;  // if one was due
  Position position;                   // taken after everything was read from the destination

  // Of the member's timeline, if it has one and the search found no newer one.
  // The head, or why it is missing or damaged. In place of a late one, the head that it replaced.
  absl::StatusOr<Head> head;
  Match match = Match::kUnknown;
  bool confirmed = false;      // as in Tip
  bool of_peer = false;        // see written_by_peer()
  bool has_changes = false;    // with kStop: this member has changes that the head lacks
  bool has_next = false;       // the revision after the head is not compacted
  bool has_next_time = false;  // and this member knows when it was committed
};

}  // namespace keelson::backup
