// What the log has delivered, as the apply thread gets it.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "api/base/ids.h"
#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/write/pending_table.h"

namespace keelson::store {

// Items are applied in the order in which the log delivered them.
struct Work {
  enum class Kind : uint8_t {
    kEntry,        // a committed command
    kEmpty,        // an entry without one, such as a leader's first
    kReleaseKeys,  // frees memory for the kInstall that follows; see key_release.h
    kInstall,      // replaces the state with a checkpoint, Raft's snapshot
    kLeadership,
    kHalt,  // an entry or a checkpoint that cannot be applied
  };
  Kind kind = Kind::kEntry;
  bool went_back = false;  // kInstall: see LogListener::on_install()
  Index index;
  Term term;
  Pending pending;                         // kEntry; `done` is empty if no local request waits
  std::shared_ptr<engine::Engine> engine;  // kInstall: the loaded state
  backends::Leadership leadership;         // kLeadership
  absl::Status error;                      // kHalt
};

}  // namespace keelson::store
