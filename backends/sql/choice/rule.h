// The rule by which instances and subcommands choose among the database servers of a URL. Pure.
//
// Keelson cannot see which server an administrator means to be the primary: a standby that was
// promoted for a drill looks like one that has taken over. So the rule goes by the takeovers that
// instances record (ServerRecord), and waits where they do not decide. See decision 0022, and
// docs/glossary.md for the words.
//
// choose_server() goes through these tables, in which each case has one row:
//
//   start_cases.cc         At a start: which store is meant, or where a new one is created.
//   copies.cc              What claim each copy of that store has to be used.
//   successor_cases.cc     Whether the copy with the best claim is used now, later or never.
//   read_only_cases.cc     If no copy accepts writes: whether one may serve reads.
//   new_instance_cases.cc  Whether an instance that remembers nothing may start on that copy.
//   rivals.cc              Afterwards: which copies become rivals, and so lose their claim.
//
// Its guarantees:
//
// 1. A known write is given up only for a successor, after the grace period without a writable
//    copy at home, or because the server at home lacks it. HistoryGuard then bumps the revision.
// 2. No copy is used while one with a later or a conflicting takeover is visible.
// 3. A store is created only if all servers answer, and only one accepts writes.
// 4. A read-only server is used only if the last takeover names it, it has all known writes, and
//    all other servers answer that they accept none.
// 5. While a server is silent, an instance that remembers nothing starts on a server that others
//    have used only if they still do.
// 6. Neither the order of the servers nor a wall clock has any influence.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/sql/driver/database.h"
#include "backends/sql/tables/log_check.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

// Longer than a restart of a database server usually takes.
inline constexpr base::Duration kGracePeriod = std::chrono::seconds(15);

// What an instance knows from earlier. All but the last three fields survive a restart.
struct Memory {
  ClusterId cluster;  // zero if it remembers nothing
  std::string home;   // the address that it last used; a URL's only address is always home
  Takeover takeover;  // the last one that it saw there
  // Addresses of copies that accepted writes for the grace period while home was in use. Whatever
  // made them writable, it was no failover.
  std::set<std::string> rivals;
  std::map<std::string, base::MonotonicTime> writable_since;  // those that may become rivals
  std::optional<base::MonotonicTime> home_away_since;
  std::map<std::string, int64_t>
      first_heartbeats;  // Observation::heartbeat at a start's first look

  // For the instance that has begun to use the server at `address`.
  void settle(const std::string& address, const Takeover& recorded);
};

// What one address has answered.
struct Observation {
  std::string address;  // of Database::servers(); "" for the URL's only one
  std::string error;    // why it gave no answer, which leaves the other fields unset
  ServerRole server;
  ClusterId cluster;  // zero if it has no store
  Takeover takeover;
  // Of a primary with a store.
  bool self_named = false;              // its own ServerRecord names it, so instances have used it
  bool restarted = false;               // see ServerRecord::is_restarted()
  History history = History::kUnknown;  // compared with the instance's position
  // When a live instance last wrote its heartbeat, on the database's clock; 0 if none is live. Read
  // only for an instance that remembers nothing.
  int64_t heartbeat = 0;
  // Made over the connection in use, since new ones to its address fail or lead elsewhere.
  bool old_connection = false;
  // For the caller.
  ServerIdentity identity;  // of a replica only the process
  Position head;

  bool answered() const { return error.empty(); }
};

struct Situation {
  std::vector<Observation> servers;  // every address of the URL, and perhaps the old connection
  base::MonotonicTime now;
  bool starting = false;           // nothing is loaded, so the store may be another or a new one
  bool several_primaries = false;  // see Database::has_several_primaries()
  base::Duration grace = kGracePeriod;
};

struct Choice {
  enum class Action : uint8_t {
    kUse,
    kCreate,
    kWait,    // for the end of the grace period
    kRefuse,  // until the servers change, or the operator decides
  };
  Action action = Action::kRefuse;
  Observation server;    // for kUse and kCreate
  bool at_home = false;  // likewise; also true if the URL no longer has the home address
  std::string reason;    // for kWait and kRefuse, with the remedy
  // The instance has not used that server last, and another one is silent. It may then be a former
  // primary, however cleanly it was restarted.
  bool may_be_outdated = false;
};

// Updates the rivals, the times and the heartbeats in `memory`. A start empties one that is of
// another store.
Choice choose_server(Memory& memory, const Situation& situation);

// If `choice` leaves a home whose log reaches beyond the instance's `position`, the head of that
// log. Home may have acknowledged those writes, so the caller must observe and choose again for
// them.
std::optional<Position> later_position_at_home(const Memory& memory, const Situation& situation,
                                               const Choice& choice, const Position& position);

// The epoch with which an instance takes over the server that it has chosen, or none if the
// recorded takeover stands. `same_identity`: the record has exactly that server's identity.
std::optional<int64_t> takeover_epoch(const Takeover& remembered, const Takeover& recorded,
                                      bool same_identity, bool at_home);

// Whether the chosen server may lack a write that the instance knows of, so that a bump is due.
bool may_have_lost_writes(History history, const Takeover& remembered, const Takeover& recorded,
                          bool starting);

}  // namespace keelson::sql
