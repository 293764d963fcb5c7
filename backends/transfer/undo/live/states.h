// Reads the two states of a plan. The functions block; one thread.
#pragma once

#include <functional>

#include "backends/transfer/migrate/state.h"
#include "backends/transfer/undo/live/server.h"
#include "backends/transfer/undo/past/past.h"
#include "backends/transfer/undo/plan/entry.h"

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

// Without the configuration of kube-apiserver, sets Entry::readability by the objects of the same
// resource in the server. A value is rejected if none of them has its Entry::api_server_key, which
// is how a rotation ends. If there are none at all, that is unknown of an encrypted value.
absl::Status mark_retired_keys(Server& server, const ValueReader& values, std::string_view root,
                               const Entries& live, Entries& past);

}  // namespace keelson::undo
