// Computes a space report in one pass over the keys. Thread-safe.
#pragma once

#include "absl/status/statusor.h"
#include "backends/contract/state_reader.h"
#include "shim/diagnostics/space_report.h"

namespace keelson::diagnostics {

// Memory and output are bounded by two limits beyond SpaceLimits. What exceeds them is added to the
// remainders, so every figure that is listed is exact.
inline constexpr size_t kMaxCountedNamespaces = 100'000;  // the first ones, in the whole store
inline constexpr size_t kMaxNamespaceRows = 50'000;       // under all resources together

// Fails only if `check` does. REQUIRES: `source` is from an engine or a StateReader.
absl::StatusOr<SpaceReport> scan_space(const backends::CheckpointSource& source,
                                       backends::InterruptCheck check, SpaceLimits limits);

}  // namespace keelson::diagnostics
