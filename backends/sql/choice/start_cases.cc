#include "backends/sql/choice/start_cases.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::sql::rule {

namespace {

struct Start {
  const Memory& memory;
  const Situation& situation;
  Copies servers = {};
  const Observation* with_store = nullptr;        // a server that has a store
  const Observation* with_other_store = nullptr;  // and one that has a different store
  Copies candidates = {};                         // where a new store could go
};

Start survey_start(const Memory& memory, const Situation& situation) {
  Start start{memory, situation, distinct_servers(memory, situation)};
  for (const Copy& each : start.servers) {
    if (each.seen->cluster == ClusterId()) continue;
    if (start.with_store != nullptr && start.with_store->cluster != each.seen->cluster) {
      start.with_other_store = each.seen;
      break;
    }
    start.with_store = each.seen;
  }
  // A read-only server will do for a subcommand that reads kine's table.
  const bool any_writable = std::ranges::any_of(start.servers, &Copy::writable);
  const Role wanted = any_writable ? Role::kPrimary : Role::kReadOnlyPrimary;
  for (const Copy& each : start.servers) {
    if (each.seen->server.role == wanted) start.candidates.push_back(each);
  }
  return start;
}

// Conditions.

bool store_found(const Start& start) {
  return start.with_store != nullptr;
}

bool stores_differ(const Start& start) {
  return start.with_other_store != nullptr;
}

bool remembers_a_store(const Start& start) {
  return start.memory.cluster != ClusterId();
}

bool store_fits_memory(const Start& start) {
  KEELSON_CHECK(store_found(start), "there is a store to compare with the memory");
  return !remembers_a_store(start) || start.with_store->cluster == start.memory.cluster;
}

bool all_silent(const Start& start) {
  return start.servers.empty();
}

bool some_silent(const Start& start) {
  return find_silent_server(start.situation) != nullptr;
}

bool no_candidate(const Start& start) {
  return start.candidates.empty();
}

bool candidates_compete(const Start& start) {
  return start.candidates.size() > 1 && !start.situation.several_primaries;
}

// Outcomes.

StartDecision keep_store(const Start& start) {
  return {.store = start.with_store->cluster};
}

StartDecision change_store(const Start& start) {
  return {.store = start.with_store->cluster, .forget = true};
}

StartDecision create_store(const Start& start) {
  KEELSON_CHECK(!store_found(start), "no store is created beside another");
  KEELSON_CHECK(!some_silent(start), "guarantee 3: all servers have answered");
  return {.instead = accept(Choice::Action::kCreate, start.candidates.front()),
          .forget = remembers_a_store(start)};
}

StartDecision refuse_different_stores(const Start& start) {
  return {.instead =
              refuse(absl::StrCat("the database servers ", start.with_store->address, " and ",
                                  start.with_other_store->address,
                                  " hold different stores: remove the wrong one from the URL"))};
}

StartDecision refuse_all_silent(const Start& start) {
  return {.instead = refuse(describe_servers(start.situation, ClusterId()))};
}

StartDecision refuse_some_silent(const Start& start) {
  return {
      .instead = refuse(absl::StrCat(
          store_found(start) ? "found another store than at the last start" : "found no store",
          ", and an unreachable server may have the right one: start that server, or omit it from "
          "the URL once; ",
          find_silent_server(start.situation)->error))};
}

StartDecision refuse_no_candidate(const Start& start) {
  return {.instead = refuse(describe_servers(start.situation, ClusterId())),
          .forget = remembers_a_store(start)};
}

StartDecision refuse_competing_candidates(const Start& start) {
  return {.instead = refuse(absl::StrCat(
              "found no store, and both ", name_of(*start.candidates[0].seen), " and ",
              start.candidates[1].seen->address,
              " accept writes: make the replicas read-only, or name only the primary in the URL "
              "for the first start")),
          .forget = remembers_a_store(start)};
}

constexpr base::Case<Start, StartDecision (*)(const Start&)> kStartCases[] = {
    // Only the operator knows which one is meant.
    {"different stores", {stores_differ}, refuse_different_stores},
    // The usual start.
    {"expected store", {store_found, store_fits_memory}, keep_store},
    // There is nothing to go by.
    {"no answer", {all_silent}, refuse_all_silent},
    // The silent server may have the store that is meant (guarantee 3).
    {"store may be elsewhere", {some_silent}, refuse_some_silent},
    // No server has the remembered store. SqlOptions::admit decides whether the other is served.
    {"store replaced", {store_found}, change_store},
    // No server has a store, and none can be created on a replica.
    {"only empty replicas", {no_candidate}, refuse_no_candidate},
    // Two instances could each create a store on another server (guarantee 3).
    {"several empty primaries", {candidates_compete}, refuse_competing_candidates},
    // The first start.
    {"new store", {base::otherwise}, create_store},
};

}  // namespace

StartDecision decide_start(const Memory& memory, const Situation& situation) {
  KEELSON_CHECK(situation.starting, "a running instance keeps its store");
  const Start start = survey_start(memory, situation);
  return base::select_case(kStartCases, start).outcome(start);
}

}  // namespace keelson::sql::rule
