// Every order of a few faults, or of routine operations, against the rule for choosing a server.
#include "tests/backends/sql/choice/model.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "tests/support/sanitizer.h"

namespace keelson::tests {
namespace {

using Events = ChoiceModel::Events;
using testing::HasSubstr;

void expect_no_violation(Events events, int extra_events = 0) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no test changes the environment.
  const bool proving = std::getenv("KEELSON_PROVE") != nullptr;
  const int max_events = (kSanitized ? 1 : proving ? 3 : 2) + extra_events;
  for (const bool postgres : {true, false}) {
    for (const bool single_address : {false, true}) {
      const ModelResult result = explore({.events = events,
                                          .max_events = max_events,
                                          .postgres = postgres,
                                          .single_address = single_address});
      std::cout << (postgres ? "PostgreSQL, " : "MySQL, ")
                << (single_address ? "one address, " : "three addresses, ") << max_events
                << " events: " << result.states << " states\n";
      EXPECT_EQ(result.violation, "");
    }
  }
}

TEST(ChoiceModel, Faults) {
  expect_no_violation(Events::kFaults);
}

TEST(ChoiceModel, RoutineOperations) {
  expect_no_violation(Events::kRoutine);
}

// A stale read takes a failover, a restart and an outage, so it needs one more event.
TEST(ChoiceModel, ReadOnlyCopies) {
  expect_no_violation(Events::kReadOnlyCopies, /*extra_events=*/1);
}

// The violation that the model finds if the rule gets other inputs than it should.
std::string violation_with(void (*distort)(sql::Memory&, sql::Situation&), ChoiceModel model = {}) {
  model.max_events = 4;
  model.choose = [=](sql::Memory& memory, sql::Situation situation) {
    distort(memory, situation);
    return sql::choose_server(memory, situation);
  };
  return explore(model).violation;
}

TEST(ChoiceModel, BugsInTheChoiceAreCaught) {
  EXPECT_THAT(violation_with([](auto&, auto& situation) { situation.grace = {}; }),
              testing::AnyOf(HasSubstr("at once"), HasSubstr("without a grace period")));
  EXPECT_THAT(violation_with([](auto&, auto& situation) {
                for (sql::Observation& each : situation.servers) each.history = sql::History::kSame;
              }),
              HasSubstr("writes are abandoned"));
  EXPECT_THAT(violation_with([](auto&, auto& situation) {
                for (sql::Observation& each : situation.servers) each.heartbeat = INT64_MAX;
              }),
              HasSubstr("a new instance starts"));
  EXPECT_THAT(violation_with([](auto& memory, auto&) { memory.rivals.clear(); }),
              HasSubstr("a rival is taken over"));
  EXPECT_THAT(violation_with([](auto& memory, auto&) { memory.takeover = {}; }),
              HasSubstr("former primary"));
  EXPECT_THAT(violation_with([](auto&, auto& situation) {
                for (sql::Observation& each : situation.servers) {
                  if (each.server.role == sql::Role::kReplica) each.takeover = {};
                }
              }),
              HasSubstr("beside one with a later or a conflicting takeover"));
  EXPECT_THAT(violation_with([](auto&, auto& situation) {
                const auto first = std::ranges::find_if(situation.servers, [](const auto& each) {
                  return each.error.empty() && each.server.role == sql::Role::kPrimary;
                });
                if (first != situation.servers.end())
                  situation.servers = {sql::Observation(*first)};
              }),
              HasSubstr("the order of the servers matters"));
}

TEST(ChoiceModel, BugsWithReadOnlyCopiesAreCaught) {
  const ChoiceModel model{.events = Events::kReadOnlyCopies};
  const auto takes_silence_for_a_replica = [](sql::Memory&, sql::Situation& situation) {
    for (sql::Observation& each : situation.servers) {
      if (each.error.empty()) continue;
      each.error.clear();
      each.server.role = sql::Role::kReplica;
    }
  };
  EXPECT_THAT(violation_with(takes_silence_for_a_replica, model),
              HasSubstr("a linearizable read goes back"));
  const auto trusts_any_copy = [](sql::Memory&, sql::Situation& situation) {
    for (sql::Observation& each : situation.servers) each.restarted = true;
  };
  EXPECT_THAT(violation_with(trusts_any_copy, {.events = model.events, .single_address = true}),
              testing::AnyOf(HasSubstr("read goes back"), HasSubstr("is taken over")));
  const auto trusts_no_copy = [](sql::Memory&, sql::Situation& situation) {
    for (sql::Observation& each : situation.servers) each.server.unknown_sibling = "always";
  };
  EXPECT_THAT(violation_with(trusts_no_copy, model), HasSubstr("full disk serves no reads"));
}

TEST(ChoiceModel, NeedlessWaitsAreCaught) {
  const auto instant_rivals = [](sql::Memory& memory, sql::Situation&) {
    for (const auto& [address, since] : memory.writable_since) memory.rivals.insert(address);
  };
  EXPECT_THAT(violation_with(instant_rivals, {.events = Events::kRoutine}),
              HasSubstr("a routine operation needs the operator"));
  EXPECT_THAT(violation_with([](auto& memory, auto&) { memory.home_away_since.reset(); }),
              testing::AnyOf(HasSubstr("needs the operator"), HasSubstr("does not end the wait")));
}

TEST(ChoiceModel, BugsInTheTakeoverAreCaught) {
  ChoiceModel forgets_epoch{.max_events = 4};
  forgets_epoch.takeover_epoch = [](const sql::Takeover&, const sql::Takeover& recorded, bool same,
                                    bool at_home) {
    return sql::takeover_epoch(recorded, recorded, same, at_home);
  };
  EXPECT_THAT(explore(forgets_epoch).violation, HasSubstr("epoch goes back"));

  ChoiceModel trusts_a_start{.max_events = 4};
  trusts_a_start.may_have_lost_writes = [](sql::History history, const sql::Takeover& remembered,
                                           const sql::Takeover& recorded, bool starting) {
    return !starting && sql::may_have_lost_writes(history, remembered, recorded, starting);
  };
  EXPECT_THAT(explore(trusts_a_start).violation, HasSubstr("without a bump"));
}

}  // namespace
}  // namespace keelson::tests
