// The flags of etcd 3.5 and 3.6 that etcd 3.7 removed, and that existing manifests still have.
// Pure.
#pragma once

#include <span>
#include <vector>

#include "absl/status/status.h"
#include "shim/config/config.h"

namespace keelson::config {

// The last rows of flag_table().
std::span<const FlagSpec> removed_flags();
// The rows before them, at the same positions.
std::span<const FlagSpec> current_flags();

// Copies each --experimental-* value to its successor and adds a warning. As in etcd 3.6, setting
// both is an error.
absl::Status translate_renamed(Values& values, std::vector<Note>& notes);

}  // namespace keelson::config
