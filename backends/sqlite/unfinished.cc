#include "backends/sqlite/unfinished.h"

namespace keelson::sqlite {

std::string unfinished_marker(const std::string& path, base::FileSystem& files) {
  return files.resolve(path).value_or(path) + ".migrating";
}

absl::Status refuse_unfinished(const std::string& path, base::FileSystem& files) {
  const std::string marker = unfinished_marker(path, files);
  if (!files.exists(marker)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a restore or migration into " + path +
      " was not finished: wait for `keelson restore` or `keelson migrate`, or run it again; to "
      "abandon it, remove " +
      marker);
}

}  // namespace keelson::sqlite
