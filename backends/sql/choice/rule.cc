#include "backends/sql/choice/rule.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/check.h"

namespace keelson::sql {

namespace {

using Action = Choice::Action;

constexpr char kDecide[] =
    "; to decide, stop the servers whose data is not wanted, and run `keelson bump-revision` with "
    "a URL that names only the one to keep";

// A server or a Galera cluster that has answered, under the best of its addresses.
struct Copy {
  const Observation* seen = nullptr;
  bool home = false;
  bool writable = false;
};
using Copies = std::vector<Copy>;

std::string name_of(const Observation& seen) {
  if (seen.old_connection) return "the database server in use";
  return seen.address.empty() ? "the database server" : "the database server " + seen.address;
}

Choice refuse(std::string reason) {
  return {.action = Action::kRefuse, .server = {}, .reason = std::move(reason)};
}

Choice accept(Action action, const Copy& copy) {
  return {.action = action, .server = *copy.seen, .at_home = copy.home, .reason = ""};
}

// Why each server cannot be used.
std::string describe_servers(const Situation& situation, ClusterId cluster) {
  return absl::StrJoin(situation.servers, "; ", [&](std::string* out, const Observation& each) {
    if (!each.error.empty()) return absl::StrAppend(out, each.error);
    absl::StrAppend(out, name_of(each));
    if (each.server.role == Role::kReplica) return absl::StrAppend(out, ": ", each.server.detail);
    if (each.cluster == cluster) return absl::StrAppend(out, " is a primary");
    if (each.cluster != ClusterId()) {
      return absl::StrAppend(
          out,
          " holds a store with another cluster ID; if that is intended, restart this instance");
    }
    absl::StrAppend(out, " has no store, or a dump is being restored");
    if (situation.starting) return;
    absl::StrAppend(out,
                    "; if the database was recreated on purpose, restart this instance, which then "
                    "creates an empty store");
  });
}

Copies distinct_servers(const Memory& memory, const Situation& situation) {
  const std::vector<Observation>& all = situation.servers;
  const bool has_old_connection = std::ranges::any_of(all, &Observation::old_connection);
  Copies sorted;
  for (const Observation& each : all) {
    if (!each.error.empty()) continue;
    const bool home =
        has_old_connection ? each.old_connection : all.size() == 1 || each.address == memory.home;
    sorted.push_back({&each, home, each.server.role == Role::kPrimary});
  }
  // All instances thus prefer the node of a Galera cluster that the last takeover names.
  std::ranges::sort(sorted, {}, [](const Copy& each) {
    return std::tuple<int64_t, bool, bool, bool, const std::string&>(
        -each.seen->takeover.epoch, !each.writable, !each.seen->self_named, !each.home,
        each.seen->address);
  });
  Copies distinct;
  for (const Copy& each : sorted) {
    const auto same = std::ranges::find_if(distinct, [&](const Copy& other) {
      return !each.seen->server.key.empty() && other.seen->server.key == each.seen->server.key;
    });
    if (same == distinct.end()) {
      distinct.push_back(each);
    } else {
      same->home = same->home || each.home;
    }
  }
  return distinct;
}

const Observation* find_silent_server(const Situation& situation) {
  const auto silent = std::ranges::find_if(
      situation.servers, [](const Observation& each) { return !each.error.empty(); });
  return silent == situation.servers.end() ? nullptr : &*silent;
}

Choice choose_for_new_store(Copies servers, const Situation& situation) {
  // A read-only server will do for a subcommand that reads kine's table.
  const Role wanted =
      std::ranges::any_of(servers, &Copy::writable) ? Role::kPrimary : Role::kReadOnlyPrimary;
  std::erase_if(servers, [&](const Copy& each) { return each.seen->server.role != wanted; });
  if (servers.empty()) return refuse(describe_servers(situation, ClusterId()));
  if (servers.size() == 1 || situation.several_primaries)
    return accept(Action::kCreate, servers.front());
  return refuse(absl::StrCat("found no store, and both ", name_of(*servers[0].seen), " and ",
                             servers[1].seen->address,
                             " accept writes: make the replicas read-only, or name only the "
                             "primary in the URL for the first start"));
}

// Sets `cluster` to the store that a start finds, or returns what to do instead.
std::optional<Choice> find_store(Memory& memory, const Situation& situation, const Copies& servers,
                                 ClusterId& cluster) {
  const Observation* found = nullptr;
  for (const Copy& each : servers) {
    if (each.seen->cluster == ClusterId()) continue;
    if (found != nullptr && found->cluster != each.seen->cluster) {
      return refuse(absl::StrCat("the database servers ", found->address, " and ",
                                 each.seen->address,
                                 " hold different stores: remove the wrong one from the URL"));
    }
    found = each.seen;
  }
  cluster = found == nullptr ? ClusterId() : found->cluster;
  if (found != nullptr && (memory.cluster == cluster || memory.cluster == ClusterId()))
    return std::nullopt;
  if (servers.empty()) return refuse(describe_servers(situation, cluster));
  if (const Observation* silent = find_silent_server(situation)) {
    return refuse(absl::StrCat(
        found == nullptr ? "found no store" : "found another store than at the last start",
        ", and an unreachable server may have the right one: start that server, or omit it from "
        "the URL once; ",
        silent->error));
  }
  if (memory.cluster != ClusterId()) memory = {};
  if (found == nullptr) return choose_for_new_store(servers, situation);
  return std::nullopt;
}

bool is_former_primary(const Memory& memory, const Copy& copy) {
  const Takeover& own = copy.seen->takeover;
  return copy.seen->self_named && memory.takeover.supersedes(own);
}

// In descending order of the claim to be used.
enum class Claim : uint8_t { kHome, kTakenOver, kPromoted, kNone };

bool is_home_listed(const Memory& memory, const Situation& situation) {
  return std::ranges::count(situation.servers, memory.home, &Observation::address) != 0;
}

Claim claim_of(const Memory& memory, const Copy& copy, bool home_is_listed) {
  if (!copy.writable) return Claim::kNone;
  if (copy.home) return copy.seen->self_named ? Claim::kHome : Claim::kPromoted;
  if (is_former_primary(memory, copy)) return Claim::kNone;
  // With the remembered takeover, it is a physical copy of home, or home under a new address.
  if (copy.seen->self_named && (copy.seen->takeover != memory.takeover || !home_is_listed))
    return Claim::kTakenOver;
  return memory.rivals.contains(copy.seen->address) ? Claim::kNone : Claim::kPromoted;
}

// Returns null and sets `reason` if there is none. REQUIRES: `copies` descend by epoch.
const Copy* find_successor(const Memory& memory, const Situation& situation, const Copies& copies,
                           std::string& reason) {
  const bool home_is_listed = is_home_listed(memory, situation);
  const Observation& newest = *copies.front().seen;
  const Copy *best = nullptr, *equal = nullptr;
  const auto claim = [&](const Copy* copy) { return claim_of(memory, *copy, home_is_listed); };
  for (const Copy& each : copies) {
    if (each.seen->takeover.epoch < newest.takeover.epoch) break;
    if (each.seen->takeover != newest.takeover) {
      reason = absl::StrCat(name_of(newest), " and ", name_of(*each.seen),
                            " were each taken over without the other");
      return nullptr;
    }
    if (best == nullptr || claim(&each) < claim(best)) {
      best = &each;
      equal = nullptr;
    } else if (claim(&each) == claim(best) && !situation.several_primaries) {
      equal = &each;
    }
  }
  if (claim(best) != Claim::kNone && equal == nullptr) return best;
  if (claim(best) != Claim::kNone) {
    reason = absl::StrCat("both ", name_of(*best->seen), " and ", name_of(*equal->seen),
                          " accept writes, and either may be the primary");
  } else if (!best->writable) {
    reason = name_of(newest) + " has the latest takeover but is read-only, and the writable one " +
             "has older data: promote it, or remove it from the URL";
  } else {
    reason = name_of(*best->seen) +
             (is_former_primary(memory, *best)
                  ? " is a former primary, and the current one is not available"
                  : " already accepted writes beside the primary, which is not available");
  }
  return nullptr;
}

// Whether the copy has all that the instance may have acknowledged or read.
bool lacks_nothing(const Memory& memory, const Situation& situation, const Copy& copy) {
  const Observation& seen = *copy.seen;
  if (situation.starting) {
    // The others may have gone on at home. A store without a takeover has never been served.
    const bool in_use =
        claim_of(memory, copy, is_home_listed(memory, situation)) == Claim::kTakenOver;
    if (!in_use && seen.takeover.epoch != 0) return false;
    if (memory.cluster == ClusterId()) return true;
  }
  // Only the same server has appended since, so what it truncated was the same history.
  if (seen.history == History::kUnknown) return seen.takeover == memory.takeover;
  return seen.history == History::kSame;
}

void track_rivals(Memory& memory, const Situation& situation, const Copies& copies, bool serving) {
  std::map<std::string, base::MonotonicTime> writable_since;
  for (const Observation& each : situation.servers) {
    if (!each.error.empty()) continue;
    const auto copy = std::ranges::find(copies, &each, &Copy::seen);
    if (copy == copies.end() || copy->home || each.server.role == Role::kReplica ||
        each.address == memory.home || situation.several_primaries) {
      memory.rivals.erase(each.address);
    } else if (serving && copy->writable) {
      const auto since = memory.writable_since.try_emplace(each.address, situation.now).first;
      if (situation.now - since->second >= situation.grace) memory.rivals.insert(each.address);
      writable_since.insert(*since);
    }
  }
  memory.writable_since = std::move(writable_since);
}

// Whether instances have written through that server. A store without a takeover names none.
bool was_in_use(const Copy& copy) {
  return copy.seen->self_named || copy.seen->restarted || copy.seen->takeover == Takeover();
}

// Why the read-only `copy` may not be the server that took the last write; "" if it is that one.
std::string find_doubt(const Memory& memory, const Situation& situation, const Copies& copies,
                       const Copy& copy) {
  const Observation& seen = *copy.seen;
  if (!was_in_use(copy))
    return "it has a copy of the store, or a timeline, that no instance has written through";
  if (memory.takeover.supersedes(seen.takeover)) return "it is a former primary";
  if (may_have_lost_writes(seen.history, memory.takeover, seen.takeover, situation.starting))
    return "it may lack writes that this instance has seen";
  if (!copy.home && seen.takeover == memory.takeover && is_home_listed(memory, situation))
    return "it is a copy of the server that this instance has used";
  for (const Copy& other : copies) {
    if (&other == &copy) continue;
    if (other.seen->takeover.supersedes(seen.takeover))
      return name_of(*other.seen) + " has a later or a conflicting takeover";
    if (!copy.home && other.seen->self_named && other.seen->takeover == seen.takeover)
      return "it cannot be told from " + name_of(*other.seen);
  }
  const Observation* silent = find_silent_server(situation);
  const std::string& unknown = silent != nullptr ? silent->error : seen.server.unknown_sibling;
  if (unknown.empty()) return "";
  return absl::StrCat("another server may have taken over (", unknown,
                      "): make that server available",
                      seen.address.empty() ? "" : ", or remove it from the URL");
}

// For copies of which none accepts writes. A primary with a full disk looks like one that was
// fenced off, and like a logical replica. No takeover or bump can be recorded on any of them, so
// nothing but evidence makes one usable, however long the others stay away.
Choice choose_read_only_primary(const Memory& memory, const Situation& situation,
                                const Copies& copies, ClusterId cluster) {
  std::string reason;
  for (const Copy& each : copies) {
    if (each.seen->server.role != Role::kReadOnlyPrimary) continue;
    const std::string doubt = find_doubt(memory, situation, copies, each);
    if (doubt.empty()) return accept(Action::kUse, each);
    absl::StrAppend(&reason, name_of(*each.seen), " is read-only, and ", doubt, "; ");
  }
  if (reason.empty())
    return refuse("only replicas have the store: " + describe_servers(situation, cluster));
  return refuse(reason + "reads resume when the primary is available and accepts writes");
}

Choice choose_among_copies(Memory& memory, const Situation& situation, const Copies& copies,
                           ClusterId cluster) {
  const auto home = std::ranges::find_if(copies, [&](const Copy& each) {
    return each.home && each.writable && !is_former_primary(memory, each);
  });
  if (home != copies.end()) memory.home_away_since.reset();
  if (home == copies.end() && !memory.home_away_since) memory.home_away_since = situation.now;
  const base::Duration away = situation.now - memory.home_away_since.value_or(situation.now);
  if (copies.empty()) return refuse(describe_servers(situation, cluster));
  if (std::ranges::none_of(copies, &Copy::writable)) {
    Choice choice = choose_read_only_primary(memory, situation, copies, cluster);
    if (choice.action == Action::kUse) memory.home_away_since.reset();
    return choice;
  }

  std::string reason;
  const Copy* successor = find_successor(memory, situation, copies, reason);
  if (successor == nullptr) return refuse(reason + kDecide);
  const std::string name = name_of(*successor->seen);
  // A proxy falls back to a former primary whenever the current one restarts.
  const bool failback = is_former_primary(memory, *successor);
  if (!failback && (successor->home || lacks_nothing(memory, situation, *successor)))
    return accept(Action::kUse, *successor);
  if (home != copies.end()) {
    return refuse(absl::StrCat(name, " has taken over without writes that ", name_of(*home->seen),
                               " has, which still accepts more", kDecide));
  }
  const base::Duration grace = failback ? 2 * situation.grace : situation.grace;
  if (away >= grace) return accept(Action::kUse, *successor);
  reason = absl::StrCat(name, failback ? " is a former primary" : " may lack acknowledged writes",
                        "; waiting ", grace / std::chrono::seconds(1),
                        " s for the current primary to return");
  return {.action = Action::kWait, .server = {}, .reason = reason};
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
  KEELSON_CHECK(situation.starting || memory.cluster != ClusterId(), "an instance knows its store");
  Copies copies = distinct_servers(memory, situation);
  ClusterId cluster = memory.cluster;
  if (situation.starting) {
    if (std::optional<Choice> instead = find_store(memory, situation, copies, cluster))
      return *std::move(instead);
    copies = distinct_servers(memory, situation);  // the memory may have been of another store
  }
  std::erase_if(copies, [&](const Copy& each) { return each.seen->cluster != cluster; });
  Choice choice = choose_among_copies(memory, situation, copies, cluster);
  track_rivals(memory, situation, copies, choice.action == Action::kUse && choice.at_home);
  choice.may_be_outdated = !choice.at_home && find_silent_server(situation) != nullptr;
  // A takeover of the same server under a new name would only outdate its replicas.
  if (!is_home_listed(memory, situation)) choice.at_home = true;
  return choice;
}

std::optional<int64_t> takeover_epoch(const Takeover& remembered, const Takeover& recorded,
                                      bool same_identity, bool at_home) {
  if (same_identity && (recorded.epoch > remembered.epoch || (at_home && recorded == remembered)))
    return std::nullopt;
  return std::max(recorded.epoch, remembered.epoch) + 1;
}

bool may_have_lost_writes(History history, const Takeover& remembered, const Takeover& recorded,
                          bool starting) {
  if (history == History::kOther || recorded.epoch < remembered.epoch) return true;
  // The others went on after a failover without this instance, and the evidence is truncated. If it
  // was stopped, that is the usual case.
  return history == History::kUnknown && !starting && recorded != remembered;
}

}  // namespace keelson::sql
