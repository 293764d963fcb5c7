// Reads the two states of a plan. The functions block; one thread.
#pragma once

#include <functional>

#include "cli/migrate/state.h"
#include "cli/undo/live/server.h"
#include "cli/undo/past/past.h"
#include "cli/undo/plan/entries.h"

namespace keelson::undo {

absl::StatusOr<Entries> read_entries(const migrate::State& state, const ValueReader& values);

// Makes `entries` equal to the server within the range, for the keys that pass the filter. Fetches
// only the values that have changed. `keep_alive` is called for each key, and its error ends the
// reading.
struct LiveRange {
  model::KeyRange range;
  KeyFilter filter = [](std::string_view) { return true; };
  std::function<absl::Status()> keep_alive = absl::OkStatus;
};
absl::Status refresh_entries(Server& server, const ValueReader& values, const LiveRange& live,
                             Entries& entries);

// Gathers the evidence for judge_readability(), and sets Entry::readability in `past`, which is as
// read_entries() has returned it.
absl::Status find_readability(Server& server, const ValueReader& values, std::string_view root,
                              const Entries& live, Entries& past);

}  // namespace keelson::undo
