// Where a state goes to: written beside the place or under a marker, read back, and only then
// made whole in one step, so that what a killed run leaves is never taken for a store.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/native/startup/seed.h"
#include "backends/places/endpoint.h"
#include "backends/sql/tables/found_store.h"
#include "cli/migrate/parts.h"
#include "cli/migrate/state.h"

namespace keelson::migrate {

// One thread. After an error the destination must be destroyed. Before write(), that leaves the
// place as it was found; afterwards it leaves the place marked as unfinished.
class Destination {
 public:
  virtual ~Destination() = default;
  // Checks that the place is empty, and durably marks it as unfinished, so that no server starts on
  // it until finish(). Called before the source is opened.
  virtual absl::Status prepare() = 0;
  virtual bool leaderless() const { return false; }
  // What the store can hold of `state`; all of it unless it says otherwise.
  virtual absl::Status expect(const State& state, Fingerprint& out) {
    out = state.fingerprint();
    return absl::OkStatus();
  }
  // Passes on Source::describe(), before write().
  virtual void set_source(const sql::CopySource& /*source*/) {}
  // What the operator should know of it, "" if nothing.
  virtual std::string note() const { return ""; }
  virtual absl::Status write(const State& state, const ProgressFn& progress) = 0;
  // Fills an empty state, which has the keys of the written one, from what write() left.
  virtual absl::Status read_back(State& state) = 0;
  virtual absl::Status finish() = 0;
};

std::unique_ptr<Destination> make_snapshot_destination(const std::string& file, const Parts& parts);
std::unique_ptr<Destination> make_native_destination(const std::string& folder,
                                                     const native::SeedMember& member,
                                                     const Parts& parts);
std::unique_ptr<Destination> make_sql_destination(const Endpoint& to, const std::string& schema,
                                                  const Parts& parts);
std::unique_ptr<Destination> make_kine_destination(const Endpoint& to, const Parts& parts);

}  // namespace keelson::migrate
