// Carries out one step of a plan through the etcd API. It is a revision of its own, as
// Kubernetes expects, and happens only if its key is still as the plan has seen it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/migrate/state.h"
#include "cli/undo/live/server.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// A step with all that it needs of the two states.
struct Write {
  Step step;
  std::optional<Entry> live;  // as planned
  std::string value;
  LeaseId lease = 0;
  int64_t lease_ttl_seconds = 0;
};
// REQUIRES: `past` has the key if the step writes a value. One thread.
absl::StatusOr<Write> prepare_write(const Step& step, const migrate::State& past,
                                    const Entries& live);

// A write happens only while this key has this modification revision.
struct Fence {
  std::string key;
  Revision mod = 0;
};

// Whether the write may go ahead although its key has changed to `current`, which is null if it is
// gone. Pure.
bool is_still_planned(const Write& write, const Entry* current);

enum class WriteOutcome : uint8_t {
  kDone,
  kConflict,  // a client has changed the key, and that change stays
};
// Aborted if the fence does not hold. Blocks; thread-safe but for `server`.
absl::StatusOr<WriteOutcome> try_write(Server& server, const Write& write,
                                       const ValueReader& values,
                                       const std::optional<Fence>& fence = std::nullopt);

}  // namespace keelson::undo
