// Reads a pinned state key by key instead of revision by revision, so that a report needs no memory
// per key. The engine's checkpoints offer this; sources that transform rows do not.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/check.h"
#include "api/model/record.h"
#include "backends/contract/checkpoint.h"

namespace keelson::backends {

// One thread at a time.
class KeyVersions {
 public:
  enum class Next : uint8_t { kOlderVersion, kNextKey, kStop };
  // `newest` marks the first version of each key. Records may be evicted. They stay valid as long
  // as the source, which therefore suspends eviction from the first walk on.
  using Visitor = absl::FunctionRef<Next(const model::Record& record, bool newest)>;

  virtual ~KeyVersions() = default;
  // Visits the keys with `prefix` in ascending order, and each key's versions from newest to
  // oldest, including tombstones. Omits what no read at compacted() or later can see, so the result
  // does not depend on how far a compaction has come.
  virtual void each_version(std::string_view prefix, Visitor visit) const = 0;
  // A visited record with its value, which may have to be read from disk.
  virtual absl::StatusOr<model::RecordRef> with_value(const model::Record& record) const = 0;
};

// REQUIRES: `source` is from an engine or a StateReader.
inline const KeyVersions& key_versions(const CheckpointSource& source) {
  const auto* versions = dynamic_cast<const KeyVersions*>(&source);
  KEELSON_CHECK(versions != nullptr, "the source is an engine's checkpoint");
  return *versions;
}

}  // namespace keelson::backends
