// Carries out the plan of an undo or a restore, in its order. Blocks; one thread.
#pragma once

#include "absl/functional/function_ref.h"
#include "api/base/threads.h"
#include "cli/undo/live/controller_pause.h"
#include "cli/undo/live/step_writer.h"

namespace keelson::undo {

// How the two commands differ in writing. The pointers outlive the writing.
struct WriteStyle {
  // With these, each stage is written over several connections, so that a pause is short. Without
  // them, a step is reported before the next begins, and none follows one that has failed.
  base::Threads* threads = nullptr;
  ControllerPause* pause = nullptr;  // is kept while it writes, and fences each write
  // A removal comes before a write that a full prefix quota stops, and no more of them than that
  // write needs. REQUIRES: no `threads`.
  bool removals_make_room = false;
};

// What the plan was made from.
struct WriteSources {
  const migrate::State& past;
  const Entries& live;
  const ValueReader& values;
};

// Reports each step on the calling thread, a kSkip as kDone. An error names the key, and no later
// stage has begun then.
using StepReport = absl::FunctionRef<void(const Step&, WriteOutcome)>;
absl::Status write_plan(const Plan& plan, const WriteSources& sources, const WriteStyle& style,
                        Server& server, StepReport report);

}  // namespace keelson::undo
