#include "backends/sql/choice/copies.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::sql::rule {

namespace {

bool is_home(const Memory& memory, const Situation& situation, const Observation& seen) {
  // While the connection in use works, its server is home, wherever the address leads by now.
  if (std::ranges::any_of(situation.servers, &Observation::old_connection))
    return seen.old_connection;
  if (situation.servers.size() == 1) return true;
  return seen.address == memory.home;
}

// Lower is better. All instances thus prefer the node of a Galera cluster that the last takeover
// names.
std::tuple<int64_t, bool, bool, bool, const std::string&> preference(const Copy& copy) {
  const Observation& seen = *copy.seen;
  return {-seen.takeover.epoch, !copy.writable, !seen.self_named, !copy.home, seen.address};
}

bool is_same_server(const Copy& one, const Copy& other) {
  const std::string& key = one.seen->server.key;
  return !key.empty() && key == other.seen->server.key;
}

std::string describe_server(const Situation& situation, ClusterId cluster,
                            const Observation& seen) {
  if (!seen.answered()) return seen.error;
  const std::string name = name_of(seen);
  if (seen.server.role == Role::kReplica) return name + ": " + seen.server.detail;
  if (seen.cluster == cluster) return name + " is a primary";
  if (seen.cluster != ClusterId()) {
    return name +
           " holds a store with another cluster ID; if that is intended, restart this instance";
  }
  const std::string no_store = name + " has no store, or a dump is being restored";
  if (situation.starting) return no_store;
  return no_store + "; if the database was recreated on purpose, restart this instance";
}

struct Claimant {
  const Memory& memory;
  const Situation& situation;
  const Copy& copy;
};

bool rejects_writes(const Claimant& claimant) {
  return !claimant.copy.writable;
}

bool at_home(const Claimant& claimant) {
  return claimant.copy.home;
}

bool self_named(const Claimant& claimant) {
  return claimant.copy.seen->self_named;
}

bool superseded(const Claimant& claimant) {
  return is_former_primary(claimant.memory, claimant.copy);
}

bool has_new_takeover(const Claimant& claimant) {
  return claimant.copy.seen->takeover != claimant.memory.takeover;
}

bool home_unlisted(const Claimant& claimant) {
  return !is_home_listed(claimant.memory, claimant.situation);
}

bool is_rival(const Claimant& claimant) {
  return claimant.memory.rivals.contains(claimant.copy.seen->address);
}

constexpr base::Case<Claimant, Claim> kClaimCases[] = {
    // No takeover could be recorded on it.
    {"read-only", {rejects_writes}, Claim::kNone},
    // Nothing has changed.
    {"home", {at_home, self_named}, Claim::kHome},
    // The address now leads to another server, as after a failover behind a proxy.
    {"new server at home", {at_home}, Claim::kPromoted},
    // It lacks whatever was written since the takeover that this instance remembers.
    {"former primary", {superseded}, Claim::kNone},
    // Other instances have moved there.
    {"taken over", {self_named, has_new_takeover}, Claim::kTakenOver},
    // It is home under a new address. Were home still listed, it would be a physical copy of it.
    {"home renamed", {self_named, home_unlisted}, Claim::kTakenOver},
    // It accepted writes while home was in use, so it was not promoted in a failover.
    {"rival", {is_rival}, Claim::kNone},
    // It may be the standby of a failover that no instance has followed yet.
    {"promoted", {base::otherwise}, Claim::kPromoted},
};

}  // namespace

Copies distinct_servers(const Memory& memory, const Situation& situation) {
  Copies sorted;
  for (const Observation& each : situation.servers) {
    if (!each.answered()) continue;
    sorted.push_back({.seen = &each,
                      .home = is_home(memory, situation, each),
                      .writable = each.server.role == Role::kPrimary});
  }
  std::ranges::sort(sorted, {}, preference);

  Copies distinct;
  for (const Copy& each : sorted) {
    const auto same = std::ranges::find_if(
        distinct, [&](const Copy& other) { return is_same_server(each, other); });
    if (same == distinct.end()) {
      distinct.push_back(each);
    } else if (each.home) {
      same->home = true;
    }
  }
  return distinct;
}

const Observation* find_silent_server(const Situation& situation) {
  const auto silent = std::ranges::find_if_not(situation.servers, &Observation::answered);
  return silent == situation.servers.end() ? nullptr : &*silent;
}

bool is_home_listed(const Memory& memory, const Situation& situation) {
  return std::ranges::count(situation.servers, memory.home, &Observation::address) != 0;
}

bool is_former_primary(const Memory& memory, const Copy& copy) {
  return copy.seen->self_named && memory.takeover.supersedes(copy.seen->takeover);
}

Claim claim_of(const Memory& memory, const Situation& situation, const Copy& copy) {
  return base::select_case(kClaimCases, Claimant{memory, situation, copy}).outcome;
}

std::string name_of(const Observation& seen) {
  if (seen.old_connection) return "the database server in use";
  return seen.address.empty() ? "the database server" : "the database server " + seen.address;
}

std::string describe_servers(const Situation& situation, ClusterId cluster) {
  return absl::StrJoin(situation.servers, "; ", [&](std::string* out, const Observation& each) {
    absl::StrAppend(out, describe_server(situation, cluster, each));
  });
}

Choice refuse(std::string reason) {
  KEELSON_CHECK(!reason.empty(), "the operator learns why nothing is served");
  return {.action = Choice::Action::kRefuse, .server = {}, .reason = std::move(reason)};
}

Choice accept(Choice::Action action, const Copy& copy) {
  KEELSON_CHECK(copy.seen->answered(), "only a server that has answered is chosen");
  KEELSON_CHECK(copy.seen->server.role != Role::kReplica, "a replica is never chosen");
  return {.action = action, .server = *copy.seen, .at_home = copy.home, .reason = ""};
}

}  // namespace keelson::sql::rule
