#include "backends/sql/choice/new_instance_cases.h"

#include "absl/strings/str_cat.h"
#include "api/base/case_table.h"
#include "api/base/check.h"
#include "backends/sql/choice/copies.h"

namespace keelson::sql::rule {

namespace {

struct NewInstance {
  const Situation& situation;
  const Choice& choice;
  int64_t first_heartbeat;  // on the chosen server
};

// Conditions.

bool all_servers_answer(const NewInstance& instance) {
  return find_silent_server(instance.situation) == nullptr;
}

bool servers_share_a_quorum(const NewInstance& instance) {
  return instance.situation.several_primaries;
}

bool never_used_by_instances(const NewInstance& instance) {
  const Observation& chosen = instance.choice.server;
  return !chosen.self_named && !chosen.restarted;
}

bool heartbeat_has_advanced(const NewInstance& instance) {
  return instance.choice.server.heartbeat > instance.first_heartbeat;
}

bool has_recent_heartbeat(const NewInstance& instance) {
  return instance.choice.server.heartbeat != 0;
}

// Outcomes.

Choice keep_choice(const NewInstance& instance) {
  return instance.choice;
}

Choice wait_for_heartbeat(const NewInstance& instance) {
  return {.action = Choice::Action::kWait,
          .server = {},
          .reason = absl::StrCat("a server is unreachable; checking whether instances still use ",
                                 name_of(instance.choice.server))};
}

Choice refuse_possible_former_primary(const NewInstance& instance) {
  return refuse(absl::StrCat(
      "no instance is using ", name_of(instance.choice.server),
      ", and it may be a former primary with old data, because another server is unreachable: "
      "start that server, or remove it from the URL if it is not the primary; ",
      find_silent_server(instance.situation)->error));
}

constexpr base::Case<NewInstance, Choice (*)(const NewInstance&)> kNewInstanceCases[] = {
    // A later takeover would be visible.
    {"all answer", {all_servers_answer}, keep_choice},
    // A Galera node accepts writes only as part of the majority.
    {"Galera", {servers_share_a_quorum}, keep_choice},
    // It was promoted in a failover, which bumps the revision, or it has a new store.
    {"no former primary", {never_used_by_instances}, keep_choice},
    // Instances that remember the last takeover have chosen it (guarantee 5).
    {"in use", {heartbeat_has_advanced}, keep_choice},
    // A server that was down for a few seconds still lists those that have moved on.
    {"perhaps in use", {has_recent_heartbeat}, wait_for_heartbeat},
    // The silent server may have taken over.
    {"perhaps a former primary", {base::otherwise}, refuse_possible_former_primary},
};

}  // namespace

Choice confirm_for_new_instance(Memory& memory, const Situation& situation, const Choice& choice) {
  KEELSON_CHECK(choice.action == Choice::Action::kUse, "there is a server to confirm");
  const Observation& chosen = choice.server;
  const auto first = memory.first_heartbeats.try_emplace(chosen.address, chosen.heartbeat).first;
  const NewInstance instance{situation, choice, first->second};
  return base::select_case(kNewInstanceCases, instance).outcome(instance);
}

}  // namespace keelson::sql::rule
