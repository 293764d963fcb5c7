// Writes the plan of an undo stage by stage, over several connections, so that the pause of the
// controllers is short. Blocks; one thread.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "api/base/threads.h"
#include "cli/undo/live/controller_pause.h"
#include "cli/undo/live/step_writer.h"

namespace keelson::undo {

struct PlanWriter {
  Server& server;
  const ValueReader& values;
  base::Threads& threads;
  ControllerPause* pause;  // kept while it writes; null if the controllers are stopped
  std::function<void(size_t done)> progress;
};

// Returns the keys that clients have changed meanwhile. After an error, no later stage has begun.
absl::StatusOr<std::vector<std::string>> write_plan(const PlanWriter& writer,
                                                    std::span<const Write> writes);

}  // namespace keelson::undo
