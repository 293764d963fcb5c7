// A model of three database servers and two instances around the real rule (choice/rule.h). It
// visits every state that a number of faults, or of routine operations, can lead to.
//
// A survey takes no time, each bump exceeds all earlier ones, and the operator's clock is right.
// There are no witnesses, so a bump must follow from the instance's own knowledge.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "backends/sql/choice/rule.h"

namespace keelson::tests {

struct ChoiceModel {
  enum class Events : uint8_t {
    kFaults,
    kRoutine,
    // Full disks, logical replicas, and failovers that fence the old primary and lose nothing. So
    // every linearizable read must see every write.
    kReadOnlyCopies,
  };
  Events events = Events::kFaults;
  int max_events = 2;
  // A PostgreSQL server gets a new identity when it is promoted; a MySQL server keeps its own.
  bool postgres = true;
  bool single_address = false;
  std::function<sql::Choice(sql::Memory&, const sql::Situation&)> choose = sql::choose_server;
  decltype(&sql::takeover_epoch) takeover_epoch = sql::takeover_epoch;
  decltype(&sql::may_have_lost_writes) may_have_lost_writes = sql::may_have_lost_writes;
};

struct ModelResult {
  size_t states = 0;
  std::string violation;  // the first one, with the steps that lead to it; "" if there is none
};

ModelResult explore(const ChoiceModel& model);

}  // namespace keelson::tests
