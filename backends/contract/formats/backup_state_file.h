// The name of the file in which a member remembers its backups. docs/formats/backups.md has its
// contents.
#pragma once

#include <string_view>

namespace keelson::backends {

// In DATA_DIR/member on the native backend, and in DATA_DIR on the others.
inline constexpr std::string_view kBackupStateFile = "backup_state.json";

}  // namespace keelson::backends
