// Where the values of one state are kept on disk, so that the engine can evict them from memory.
// See docs/decisions/0015-values-on-disk.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>

#include "absl/status/statusor.h"
#include "api/model/record.h"

namespace keelson::backends {

// A smaller value stays in memory: the record that replaces it would save too little.
inline constexpr size_t kMinEvictedValueBytes = 128;

// Thread-safe. Only load() and prefetch() may block.
class ValueStore {
 public:
  virtual ~ValueStore() = default;

  // Constant, and above 0. Smaller values are not stored.
  virtual size_t min_value_bytes() const = 0;
  // Every row up to this revision can be loaded for as long as the engine has not removed it. Never
  // decreases.
  virtual Revision stored_through() const = 0;
  // Returns `evicted` with its value, which was checked against the record's checksum. The error
  // names the file and the revision.
  virtual absl::StatusOr<model::RecordRef> load(const model::Record& evicted) = 0;
  // The same if that needs no wait for the disk and succeeds; otherwise null.
  virtual model::RecordRef load_cached(const model::Record& /*evicted*/) { return {}; }
  // Announces a load(), so that the disk can work on several at once.
  virtual void prefetch(const model::Record& evicted) = 0;

  // Asks for the newer rows to be stored soon. LogListener::on_values_stored() follows.
  virtual void request_store() = 0;
  // Whether the last attempt to store rows failed, so that nobody should wait for the next.
  virtual bool failing() const = 0;
  // A compaction above this revision should not remove rows yet.
  virtual Revision removable_through() const { return std::numeric_limits<Revision>::max(); }
  // The memory that it needs to find the values.
  virtual int64_t memory_bytes() const = 0;
};

}  // namespace keelson::backends
