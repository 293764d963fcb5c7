// The marker of a data directory that `keelson restore` or `keelson migrate` is writing.
// Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::native {

// The subdirectory that exists from the start of the command until it is renamed to "member".
inline constexpr const char* kUnfinishedMember = "member.migrating";

// FailedPrecondition if the command is still running or was interrupted.
absl::Status refuse_unfinished(const std::string& data_dir, base::FileSystem& files);

}  // namespace keelson::native
