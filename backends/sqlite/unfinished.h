// The marker of an SQLite file that `keelson restore` or `keelson migrate` has claimed. It is a
// file of its own, so that it precedes the database, and the database is unchanged while the source
// is read. Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::sqlite {

// The marker's name, which is the same for every path that leads to the database.
std::string unfinished_marker(const std::string& path, base::FileSystem& files);

// FailedPrecondition if the command is still running or was interrupted.
absl::Status refuse_unfinished(const std::string& path, base::FileSystem& files);

}  // namespace keelson::sqlite
