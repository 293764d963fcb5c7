// The interface through which a node saves Raft's persistent state to the write-ahead log.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/output.h"

namespace keelson::node {

// The part of a core::Output that waits for the disk.
struct Save {
  std::vector<core::Entry> entries;  // replace any from the same index on
  core::HardState state;
  bool sync = false;  // otherwise there are no entries, and a crash may lose `state`
  core::SaveMark mark;
  std::vector<core::Message> messages;  // to be sent once this save and all earlier ones are done
};

enum class Space : uint8_t {
  kEnough,
  kNotYet,  // the storage has to catch up or to ask the disk, and then wakes the node
  kFull,
};

// The part of a Storage that admission.h needs.
class SpaceSource {
 public:
  virtual ~SpaceSource() = default;
  // Whether the next save is certain to fit, if it has `entries` entries with `bytes` of data. The
  // node asks before it accepts input, so a proposal refused for lack of space is in no log.
  virtual Space reserve(size_t entries, uint64_t bytes) = 0;
};

// Called on the node's thread.
class Storage : public SpaceSource {
 public:
  // Saves are done in order, before or after this returns.
  virtual void save(Save save) = 0;
  // The state of the disk, if a save has been done since the last call.
  virtual std::optional<core::SaveMark> take_saved() = 0;
  // Has Node::process() called once take_saved() has something.
  virtual void wake_when_saved() = 0;
  // Why the disk has failed, which is permanent and wakes the node. Otherwise OK.
  virtual absl::Status failure() const = 0;
};

}  // namespace keelson::node
