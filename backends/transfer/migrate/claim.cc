#include "backends/transfer/migrate/claim.h"

#include <cerrno>
#include <utility>

#include "api/base/status.h"

namespace keelson::migrate {

void NewPaths::add(const std::string& path) {
  if (parts_.files.exists(path)) return;
  if (const std::string above = base::folder_of(path); above != path) add(above);
  paths_.push_back(path);
}

void NewPaths::remove() {
  for (; !paths_.empty(); paths_.pop_back()) {
    if (!parts_.files.exists(paths_.back())) continue;
    const base::IoError error = parts_.files.remove(paths_.back());
    if (error.code != ENOTEMPTY) warn_if_not_removed(parts_, error);
  }
}

absl::Status claimed_error(const std::string& destination) {
  return absl::FailedPreconditionError(
      "another `keelson restore` or `keelson migrate` is writing to " + destination);
}

void warn_if_still_marked(const Parts& parts, const absl::Status& undone) {
  if (undone.ok()) return;
  KEELSON_LOG(parts.logger, kWarn, "the destination may stay marked as unfinished",
              {"error", base::error_text(undone)});
}

base::IoError lock_new_file(base::FileSystem& files, const std::string& path,
                            std::unique_ptr<base::File>& out) {
  std::unique_ptr<base::File> file;
  base::IoError error = files.open(path, base::OpenMode::kCreateNew, 0600, file);
  if (error.code == EEXIST) error = files.open(path, base::OpenMode::kReadWrite, 0, file);
  if (!error.ok()) return error;
  // A file system without locks is still a valid destination.
  if (file->lock_flock().code == EWOULDBLOCK || !files.exists(path)) {
    return {EWOULDBLOCK, "lock " + path};
  }
  out = std::move(file);
  return {};
}

}  // namespace keelson::migrate
