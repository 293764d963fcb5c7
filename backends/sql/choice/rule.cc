#include "backends/sql/choice/rule.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "backends/sql/choice/copies.h"
#include "backends/sql/choice/new_instance_cases.h"
#include "backends/sql/choice/rivals.h"
#include "backends/sql/choice/start_cases.h"
#include "backends/sql/choice/successor_cases.h"

namespace keelson::sql {

namespace {

// The grace period runs from the first choice at which home does not work.
void track_home(Memory& memory, const Situation& situation, const rule::Copies& copies) {
  if (rule::find_working_home(memory, copies) != nullptr) {
    memory.home_away_since.reset();
  } else if (!memory.home_away_since) {
    memory.home_away_since = situation.now;
  }
}

void check_use(const Choice& choice, const rule::Copies& copies, ClusterId store) {
  KEELSON_CHECK(choice.server.cluster == store, "the chosen server has the store");
  for (const rule::Copy& each : copies) {
    KEELSON_CHECK(!each.seen->takeover.supersedes(choice.server.takeover),
                  "guarantee 2: no visible takeover supersedes that of the chosen server");
  }
}

Choice choose_for_store(Memory& memory, const Situation& situation, ClusterId store) {
  KEELSON_CHECK(store != ClusterId(), "an instance knows its store");
  rule::Copies copies = rule::distinct_servers(memory, situation);
  std::erase_if(copies, [&](const rule::Copy& each) { return each.seen->cluster != store; });

  track_home(memory, situation, copies);
  Choice choice = rule::choose_among_copies(memory, situation, copies, store);
  if (choice.action == Choice::Action::kUse) {
    check_use(choice, copies, store);
    // While a read-only primary serves, nobody waits. A failover gets its whole grace period.
    if (choice.server.server.role == Role::kReadOnlyPrimary) memory.home_away_since.reset();
  }
  rule::track_rivals(memory, situation, copies, choice);

  choice.may_be_outdated = !choice.at_home && rule::find_silent_server(situation) != nullptr;
  // A takeover of the same server under a new name would only outdate its replicas.
  if (!rule::is_home_listed(memory, situation)) choice.at_home = true;
  return choice;
}

}  // namespace

void Memory::settle(const std::string& address, const Takeover& recorded) {
  home = address;
  takeover = recorded;
  rivals.erase(address);
  home_away_since.reset();
}

Choice choose_server(Memory& memory, const Situation& situation) {
  KEELSON_CHECK(!situation.servers.empty(), "a URL has an address");
  if (!situation.starting) return choose_for_store(memory, situation, memory.cluster);

  rule::StartDecision start = rule::decide_start(memory, situation);
  if (start.forget) memory = {};
  if (start.instead) return *std::move(start.instead);
  Choice choice = choose_for_store(memory, situation, start.store);
  if (choice.action != Choice::Action::kUse || memory.cluster != ClusterId()) return choice;
  return rule::confirm_for_new_instance(memory, situation, choice);
}

std::optional<Position> later_position_at_home(const Memory& memory, const Situation& situation,
                                               const Choice& choice, const Position& position) {
  const bool moves = choice.action == Choice::Action::kUse && !choice.at_home;
  if (!moves) return std::nullopt;
  const auto home = std::ranges::find(situation.servers, memory.home, &Observation::address);
  if (home == situation.servers.end()) return std::nullopt;
  // Only a primary that continues the instance's history can have acknowledged more of it.
  if (home->server.role != Role::kPrimary) return std::nullopt;
  if (home->cluster != memory.cluster) return std::nullopt;
  if (home->history == History::kOther) return std::nullopt;
  if (home->head.seq <= position.seq) return std::nullopt;
  return home->head;
}

std::optional<int64_t> takeover_epoch(const Takeover& remembered, const Takeover& recorded,
                                      bool same_identity, bool at_home) {
  const int64_t next = std::max(recorded.epoch, remembered.epoch) + 1;
  // The record came from another server, by replication or a restore.
  if (!same_identity) return next;
  // Another instance has already taken this server over.
  if (recorded.epoch > remembered.epoch) return std::nullopt;
  // Nothing has changed.
  if (at_home && recorded == remembered) return std::nullopt;
  // It is a former primary or a physical copy of home, and must outrank the server that is left.
  return next;
}

bool may_have_lost_writes(History history, const Takeover& remembered, const Takeover& recorded,
                          bool starting) {
  // Its log lacks the instance's position.
  if (history == History::kOther) return true;
  // It has missed a takeover, and so whatever others have written since.
  if (recorded.epoch < remembered.epoch) return true;
  // Its log leads through the position.
  if (history == History::kSame) return false;
  // The evidence is truncated. For an instance that was stopped, that is the usual case.
  if (starting) return false;
  // For a running one it is suspect if the others went on after a failover without it.
  return recorded != remembered;
}

}  // namespace keelson::sql
