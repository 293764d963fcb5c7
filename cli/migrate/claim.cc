#include "cli/migrate/claim.h"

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
    const absl::Status error = parts_.files.remove(paths_.back());
    if (base::errno_of(error) != ENOTEMPTY) warn_if_not_removed(parts_, error);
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

absl::Status lock_new_file(base::FileSystem& files, const std::string& path,
                           std::unique_ptr<base::File>& out) {
  absl::StatusOr<std::unique_ptr<base::File>> opened =
      files.open(path, base::OpenMode::kCreateNew, 0600);
  if (base::errno_of(opened.status()) == EEXIST)
    opened = files.open(path, base::OpenMode::kReadWrite, 0);
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file, std::move(opened));
  // A file system without locks is still a valid destination.
  if (base::errno_of(file->lock(base::LockKind::kFlock)) == EWOULDBLOCK || !files.exists(path)) {
    return base::io_error(EWOULDBLOCK, "lock " + path);
  }
  out = std::move(file);
  return absl::OkStatus();
}

}  // namespace keelson::migrate
