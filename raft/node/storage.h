// The interface through which a node saves Raft's persistent state to the write-ahead log.
#pragma once

#include <cstdint>
#include <span>

#include "raft/core/types.h"

namespace keelson::node {

// Called on the node's thread.
class Storage {
 public:
  virtual ~Storage() = default;
  // Whether `entries` more entries with `bytes` of data, and a HardState, are certain to fit. The
  // node checks before it accepts input, so a proposal refused for lack of space is in no log.
  virtual bool has_space(size_t entries, uint64_t bytes) = 0;
  // Appends `entries`, replacing any from the same index on, and then `state`. With `sync` they are
  // durable on return; otherwise a crash may lose them. May modify `entries`. Returns false if the
  // disk has failed, which is permanent.
  virtual bool save(std::span<core::Entry> entries, const core::HardState& state, bool sync) = 0;
};

}  // namespace keelson::node
