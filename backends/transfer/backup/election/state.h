// What the election of the backup writer remembers between two observations. Plain data.
// writer_election.h explains the states.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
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

namespace election {

struct Config {
  std::string writer_id;    // as in Head: it names this process
  std::string member_name;  // as Head::writer_name
  base::Duration interval;  // between steps
  bool has_leader = true;   // as in Options
  bool shared = false;      // as in Options: all members use one SQL database
  InjectedBug bug = InjectedBug::kNone;
};

// The member has no timeline.
struct Searching {
  std::optional<Parent> left;  // the timeline that it was on, if this process has had one
};

// The member has reserved a name for a new timeline, which has no head yet.
struct Claiming {
  std::optional<Parent> left;  // as in Searching
  std::string timeline;
};

// The member is on a timeline that it does not write.
struct Following {
  enum class Writer : uint8_t {
    kUnknown,  // the head was recent when this member joined, and has not moved since
    kGone,     // it was old by then, and has not moved since
    kRunning,  // it has moved
  };
  Tip tip;
  Writer writer = Writer::kUnknown;
  Revision owed = 0;  // a revision of this member that the writer has yet to archive
  int missed = 0;     // the writer's heartbeats that have lacked it
};

// The last head that the member wrote or read names this process as the writer.
struct Writing {
  Tip tip;
};

using State = std::variant<Searching, Claiming, Following, Writing>;

struct Memory {
  State state;
  // Every delay counts from here. The next observation sets it if it is unset, which it is after a
  // change of the timeline or the role, after a failure, and while a search lacks a quorum. Each
  // move of the writer's head advances it.
  std::optional<base::MonotonicTime> waiting_since;
  std::optional<base::MonotonicTime> started;  // the first observation of this process
  base::MonotonicTime next_search;             // of a member that has a timeline
  MemberId last_leader;                        // the last one known at the end of a step
  std::set<std::string> abandoned;             // timelines that it must not join again
  // When a search first showed each claim. No time: nobody needs to wait for that name.
  std::map<std::string, std::optional<base::MonotonicTime>> claims;

  // Null unless the state is Following or Writing.
  const Tip* tip() const {
    if (const auto* following = std::get_if<Following>(&state)) return &following->tip;
    if (const auto* writing = std::get_if<Writing>(&state)) return &writing->tip;
    return nullptr;
  }
};

}  // namespace election
}  // namespace keelson::backup
