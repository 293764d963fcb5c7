// Building blocks for reports and quotas, which read every key of a pinned state. Not thread-safe.
#pragma once

#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/model/event.h"
#include "backends/contract/key_versions.h"
#include "backends/contract/state_reader.h"

namespace keelson::backends {

// KeyVersions::each_version(), until `check` fails.
inline absl::Status scan_versions(const CheckpointSource& source, InterruptCheck check,
                                  std::string_view prefix, KeyVersions::Visitor visit) {
  constexpr size_t kVersionsPerCheck = 4096;
  absl::Status status;
  size_t visited = 0;
  key_versions(source).each_version(prefix, [&](const auto& record, bool newest) {
    if (++visited % kVersionsPerCheck == 0) status = check();
    return status.ok() ? visit(record, newest) : KeyVersions::Next::kStop;
  });
  return status;
}

// The bytes of a key and its value; 0 for null or a tombstone.
inline int64_t live_size(const model::Record* record) {
  if (record == nullptr || record->tombstone()) return 0;
  return static_cast<int64_t>(record->key().size() + record->value_size());
}

// Visits the keys that existed at `revision`, in ascending order, with their live_size().
inline absl::Status scan_live_keys(const CheckpointSource& source, InterruptCheck check,
                                   Revision revision,
                                   absl::FunctionRef<void(std::string_view, int64_t)> visit) {
  using Next = KeyVersions::Next;
  if (source.compacted() > revision) return absl::AbortedError("the revision was compacted");
  return scan_versions(source, check, "", [&](const model::Record& record, bool) {
    if (record.mod() > revision) return Next::kOlderVersion;
    if (!record.tombstone()) visit(record.key(), live_size(&record));
    return Next::kNextKey;
  });
}

// The key's live_size() before and after the event. REQUIRES: called by an EventSink.
inline std::pair<int64_t, int64_t> size_change(const model::Event& event) {
  // Event::previous skips earlier changes of the same transaction. The version chain does not, and
  // only the thread that applies cuts it.
  return {live_size(event.record->previous()), live_size(event.record.get())};
}

}  // namespace keelson::backends
