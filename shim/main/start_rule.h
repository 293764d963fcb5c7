// Decides whether a server may serve the store that it has found, or create one where it has found
// none. Kubernetes takes an empty or an old store for the truth. Pure; start_check.h gathers the
// facts, and docs/decisions/0028-which-store-is-served.md has the reasons.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/base/backend.h"
#include "api/base/ids.h"
#include "api/model/backup.h"
#include "backends/contract/log_end.h"
#include "backends/places/locate.h"
#include "backends/sql/choice/position_file.h"
#include "backends/sql/tables/found_store.h"

namespace keelson::main {

// What is where the flags point.
enum class StoreFound : uint8_t {
  kUnknown,   // the database has not been opened yet
  kNothing,   // so the server would create an empty store
  kCluster,   // nothing, but this member joins a cluster, which has the data
  kUnserved,  // a store that a restore or a migration has made, and no server has used
  kUsed,
};

// A start learns these in stages. A fact that it does not know yet has its default, on which no
// refusal rests.
struct StartFacts {
  base::Backend backend = base::Backend::kNative;
  std::string data_dir = "";
  std::string schema = "";  // on PostgreSQL
  StoreFound found = StoreFound::kUnknown;

  // The data directory.
  sql::SavedPosition served_last = {};  // its position file; the cluster ID is zero without one
  bool has_native_writes = false;       // known only if an SQL store would be created
  bool has_sqlite_file = false;         // the default one
  backends::LogEnd native_log = {};     // known only beside an SQL store that is new to it

  places::StoresElsewhere elsewhere = {};
  sql::FoundStore database = {};
  std::optional<model::MissingWrites> behind_backup = {};

  // StartRefusal::gives_up, once the operator has overruled a refusal of this start.
  std::optional<ClusterId> given_up = {};
};

struct StartRefusal {
  std::string_view case_name;
  std::string message;  // the evidence, the remedy, and the flag with `code`
  // The value of --accept-store that overrules it: a checksum of the evidence. So a flag that stays
  // in a unit accepts no other accident.
  std::string code;
  ClusterId gives_up;  // the store whose writes the operator does without; zero if it is not known
};

// Nothing if the facts allow the start.
std::optional<StartRefusal> judge_start(const StartFacts& facts);

}  // namespace keelson::main
