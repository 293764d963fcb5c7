#include "backends/sqlite/held_file.h"

#include <cerrno>

#include "api/base/status.h"

namespace keelson::sqlite {

namespace {

constexpr uint32_t kOwnersAlone = 0600;
constexpr uint32_t kRightsOfOthers = 07;

// Where SQLite made the file by itself, everybody may read it. What an operator has set since then
// stays, as long as it leaves other users out.
absl::Status close_to_others(base::FileSystem& files, const std::string& path) {
  for (const char* part : {"", "-wal", "-shm", "-journal"}) {
    const std::string name = path + part;
    if (!files.exists(name)) continue;
    KEELSON_ASSIGN_OR_RETURN(const uint32_t bits, files.permissions(name));
    if ((bits & kRightsOfOthers) != 0)
      KEELSON_RETURN_IF_ERROR(files.set_permissions(name, kOwnersAlone));
  }
  return absl::OkStatus();
}

absl::Status in_use_error(const std::string& path) {
  return absl::FailedPreconditionError("the database " + path + " is in use by another process");
}

}  // namespace

absl::Status open_or_make(const std::string& path, base::FileSystem& files,
                          std::unique_ptr<base::File>& out) {
  if (files.exists(path)) {
    KEELSON_ASSIGN_OR_RETURN(out, files.open(path, base::OpenMode::kReadWrite, 0));
    return absl::OkStatus();
  }
  KEELSON_ASSIGN_OR_RETURN(out, files.open(path, base::OpenMode::kCreateNew, kOwnersAlone));
  return files.sync_dir(base::folder_of(path));
}

absl::Status refuse_names(const std::string& path, base::File& file) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t names, file.names());
  if (names <= 1) return absl::OkStatus();
  return absl::FailedPreconditionError(
      path + " has " + std::to_string(names) +
      " hard links; SQLite keeps a separate WAL for each, which corrupts the database. Stop all "
      "processes that use it and replace this link with a copy: cp -p FILE FILE.new && mv FILE.new "
      "FILE");
}

absl::Status HeldFile::lock(const std::string& given, base::FileSystem& files) {
  const std::string beside = path_ + ".lock";
  const auto take = [&files](const std::string& name, std::unique_ptr<base::File>& file) {
    KEELSON_ASSIGN_OR_RETURN(file, files.open(name, base::OpenMode::kCreate, kOwnersAlone));
    return file->lock(base::LockKind::kFlock);
  };
  absl::Status error = take(beside, lock_);
  // Other versions lock beside the name that they were given, and no more, be it a link.
  const absl::StatusOr<std::string> second = files.resolve(given + ".lock");
  error.Update(second.status());
  if (error.ok() && *second != beside) {
    error = take(*second, second_lock_);
    // A folder that holds nothing but a link may be closed to us, and then to the other one.
    if (base::errno_of(error) != EWOULDBLOCK) error = absl::OkStatus();
  }
  if (base::errno_of(error) == EWOULDBLOCK) return in_use_error(given);
  return base::with_context("cannot lock the database", error);
}

absl::Status HeldFile::open(const std::string& path, base::FileSystem& files) {
  absl::Status error = base::make_folders(files, base::folder_of(path));
  if (!error.ok()) return base::with_context("cannot create the database directory", error);
  const absl::StatusOr<std::string> resolved = files.resolve(path);
  if (!resolved.ok())
    return base::with_context("cannot resolve the database path", resolved.status());
  path_ = *resolved;
  KEELSON_RETURN_IF_ERROR(lock(path, files));
  error = open_or_make(path_, files, file_);
  if (!error.ok()) return base::with_context("cannot open the database", error);
  KEELSON_RETURN_IF_ERROR(refuse_names(path, *file_));
  // A lock on the file itself is held by whatever name and mount it is reached. SQLite locks bytes
  // at 1 GiB. Where files cannot be locked so, the other lock has to do.
  error = file_->lock(base::LockKind::kFarByte);
  if (base::errno_of(error) == EWOULDBLOCK) return in_use_error(path);
  if (error = close_to_others(files, path_); !error.ok()) {
    warning_ =
        "other users of this machine may be able to read the database: " + base::error_text(error);
  }
  return absl::OkStatus();
}

}  // namespace keelson::sqlite
