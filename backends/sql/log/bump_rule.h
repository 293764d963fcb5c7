// Decides whether the revision must be bumped, and what the ServerRecord becomes. Pure.
//
// The record is in one of three states:
//
//   settled    No bump is due.
//   on trial   A bump is due unless its witnesses confirm in time that they lost nothing.
//   unproven   A bump is due, and nobody can confirm. The same transaction appends it.
//
// Invariants of every decision:
//
//   B1  A known loss is bumped, whatever the witnesses say.
//   B2  The verdict and the state of the record agree.
//   B3  A due bump never shrinks. Only the confirmation of its last witness cancels it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backends/sql/driver/session.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

// Times are milliseconds on the database's clock.
struct BumpFacts {
  // Of the database.
  ServerRecord stored = {};
  ServerIdentity server = {};
  std::vector<InstanceRow> last_live = {};  // live when the newest heartbeat was written
  int64_t now = 0;
  bool exclusive = false;    // as Database::exclusive()
  bool same_server = false;  // no failover or restore lies between `stored` and `server`

  // Of the instance that decides.
  int64_t instance = 0;
  int64_t member = 0;
  int64_t bumped = 0;                               // as Progress::bumped()
  std::optional<Takeover> takeover = std::nullopt;  // its own; none if the recorded one stands
  bool has_served = false;                          // on any server
  bool knows_loss = false;                          // of writes, which no bump covers yet
  bool witnesses_late = false;                      // it has waited long enough for them
};

enum class BumpVerdict : uint8_t {
  kNoBump,
  kAwaitWitnesses,
  kBumpForLoss,
  kBumpUnprovable,   // as a precaution: no witness can be called
  kBumpUnconfirmed,  // as a precaution: the witnesses have not confirmed
};

struct BumpDecision {
  std::string_view reason = "nothing due";  // the name of the table's row
  BumpVerdict verdict = BumpVerdict::kNoBump;
  ServerRecord record = {};        // to be stored; its `due_bump` is the amount of a bump
  std::string missing_proof = "";  // for the operator, with a precaution

  bool bumps() const {
    return verdict != BumpVerdict::kNoBump && verdict != BumpVerdict::kAwaitWitnesses;
  }
};

BumpDecision decide_bump(const BumpFacts& facts);

}  // namespace keelson::sql
