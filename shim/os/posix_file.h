// The real files behind api/base/file.h, on Linux.
#pragma once

#include <memory>
#include <string>

#include "api/base/file.h"

namespace keelson::os {

// Thread-safe. Open files close on exec.
std::unique_ptr<base::FileSystem> make_posix_file_system();

// Whether files in this directory would take memory instead of disk space. The directory need not
// exist yet.
bool on_tmpfs(const std::string& directory);

}  // namespace keelson::os
