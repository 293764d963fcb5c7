// What the store hands to its apply thread.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/write/pending_table.h"

namespace keelson::store {

// One thing to do, in the order of the log.
struct Work {
  enum class Kind : uint8_t {
    kEntry,
    kEmpty,        // a leader's first entry
    kReleaseKeys,  // no entry follows before a kInstall; see key_release.h
    kInstall,
    kLeadership,
    kHalt,
    kTurn,  // nothing but what is done after each batch
  };
  Kind kind = Kind::kEntry;
  bool went_back = false;  // kInstall
  Index index;
  Term term;
  Pending pending;                         // kEntry; `done` is empty for foreign entries
  std::shared_ptr<engine::Engine> engine;  // kInstall
  backends::Leadership leadership;         // kLeadership
  std::unique_ptr<absl::Status> error;     // kHalt: why
};

struct Answer {
  base::Done<model::Reply> done;
  model::Reply reply;
};

}  // namespace keelson::store
