// The files in which a log keeps the state: evicted values, damage to them, and disk space.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "api/base/done.h"
#include "api/model/errors.h"
#include "backends/contract/value_store.h"

namespace keelson::backends {

enum class DiskSpace : uint8_t {
  kEnough,
  kLow,        // NOSPACE is not cleared yet
  kExhausted,  // only the room to delete and compact is left, so the store raises NOSPACE
};

// Of the values that the log has stored locally.
enum class Damage : uint8_t {
  kNone,
  kRepairing,     // it will install an intact state; meanwhile it may report no leader
  kUnrepairable,  // the store raises CORRUPT
};

// Thread-safe and non-blocking. As it is, this class describes a log without such files.
class Storage {
 public:
  virtual ~Storage() = default;

  // Where evicted values are read from, for the state that is being installed or was installed
  // last. Null: all values stay in memory. REQUIRES: before Log::start(), or within on_install().
  virtual std::shared_ptr<ValueStore> values() { return nullptr; }
  // Reports that a load() of `values` has failed for good. damage() tells what becomes of that.
  virtual void report_damage(const ValueStore& /*values*/) {}
  virtual Damage damage() const { return Damage::kUnrepairable; }

  // Called for every write. A member that the others can do without is never kExhausted.
  virtual DiskSpace disk_space() const { return DiskSpace::kEnough; }
  // Whether this member's disk will soon be exhausted unless compacted rows are removed.
  virtual bool short_of_space() const { return false; }
  // Returns unused disk space to the file system, for `etcdctl defrag`, while requests are served.
  // After an error nothing has changed. A call waits for earlier ones.
  virtual void reclaim(base::Done<model::Error> done) { std::move(done)(model::Error::kNone); }
};

}  // namespace keelson::backends
