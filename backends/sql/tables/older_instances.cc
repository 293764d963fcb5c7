#include "backends/sql/tables/older_instances.h"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/state/engine/engine.h"

namespace keelson::sql {

absl::Status refuse_older_instances(const Database& database, Session& session,
                                    base::Threads& threads) {
  constexpr int64_t kPollMilliseconds = 250;
  constexpr auto kOwnLevel = static_cast<int64_t>(engine::kSupportedLevel);
  if (database.exclusive()) return absl::OkStatus();
  std::map<int64_t, int64_t> first_heartbeats;  // by instance
  // A row from a server whose clock was ahead may not expire soon, so the wait has its own limit.
  for (int64_t waited = 0; waited < kLiveMilliseconds; waited += kPollMilliseconds) {
    KEELSON_ASSIGN_OR_RETURN(std::vector<InstanceRow> older,
                             read_instances(session, kLiveMilliseconds));
    std::erase_if(older, [](const InstanceRow& each) { return each.level >= kOwnLevel; });
    if (older.empty()) break;
    for (const InstanceRow& each : older) {
      const int64_t first = first_heartbeats.try_emplace(each.id, each.heartbeat).first->second;
      if (each.heartbeat == first) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("instance ", each.name, " runs an older release (feature level ", each.level,
                       ", this release has ", kOwnLevel,
                       ") on this database: stop all instances of that release, then try again"));
    }
    threads.sleep(std::chrono::milliseconds(kPollMilliseconds));
  }
  return absl::OkStatus();
}

}  // namespace keelson::sql
