#include "backends/sqlite/held_file.h"

#include <cerrno>

#include "api/base/status.h"

namespace keelson::sqlite {

using base::IoError;

namespace {

// Of the file itself, so that it is held by whatever name and mount it is reached. SQLite locks
// bytes at 1 GiB.
constexpr uint64_t kHeldByte = uint64_t{1} << 62;
constexpr uint32_t kOwnersAlone = 0600;
constexpr uint32_t kRightsOfOthers = 07;

// Where SQLite made the file by itself, everybody may read it. What an operator has set since then
// stays, as long as it leaves other users out.
IoError close_to_others(base::FileSystem& files, const std::string& path) {
  for (const char* part : {"", "-wal", "-shm", "-journal"}) {
    const std::string name = path + part;
    if (!files.exists(name)) continue;
    uint32_t bits = 0;
    IoError error = files.permissions(name, bits);
    if (error.ok() && (bits & kRightsOfOthers) != 0) {
      error = files.set_permissions(name, kOwnersAlone);
    }
    if (!error.ok()) return error;
  }
  return {};
}

absl::Status in_use_error(const std::string& path) {
  return absl::FailedPreconditionError("the database " + path + " is in use by another process");
}

}  // namespace

IoError open_or_make(const std::string& path, base::FileSystem& files,
                     std::unique_ptr<base::File>& out) {
  if (files.exists(path)) return files.open(path, base::OpenMode::kReadWrite, 0, out);
  IoError error = files.open(path, base::OpenMode::kCreateNew, kOwnersAlone, out);
  return error.ok() ? files.sync_dir(base::folder_of(path)) : error;
}

absl::Status refuse_names(const std::string& path, base::File& file) {
  uint64_t names = 0;
  KEELSON_RETURN_IF_ERROR(file.names(names).status());
  if (names <= 1) return absl::OkStatus();
  return absl::FailedPreconditionError(
      path + " has " + std::to_string(names) +
      " hard links; SQLite keeps a separate WAL for each, which corrupts the database. Stop all "
      "processes that use it and replace this link with a copy: cp -p FILE FILE.new && mv FILE.new "
      "FILE");
}

absl::Status HeldFile::lock(const std::string& given, base::FileSystem& files) {
  const std::string beside = path_ + ".lock";
  IoError error = files.open(beside, base::OpenMode::kCreate, kOwnersAlone, lock_);
  if (error.ok()) error = lock_->lock_flock();
  // Other versions lock beside the name that they were given, and no more, be it a link.
  std::string second;
  if (error.ok()) error = files.resolve(given + ".lock", second);
  if (error.ok() && second != beside) {
    error = files.open(second, base::OpenMode::kCreate, kOwnersAlone, second_lock_);
    if (error.ok()) error = second_lock_->lock_flock();
    // A folder that holds nothing but a link may be closed to us, and then to the other one.
    if (error.code != EWOULDBLOCK) error = {};
  }
  if (error.code == EWOULDBLOCK) return in_use_error(given);
  return base::with_context("cannot lock the database", error.status());
}

absl::Status HeldFile::open(const std::string& path, base::FileSystem& files) {
  IoError error = base::make_folders(files, base::folder_of(path));
  if (!error.ok())
    return base::with_context("cannot create the database directory", error.status());
  error = files.resolve(path, path_);
  if (!error.ok()) return base::with_context("cannot resolve the database path", error.status());
  KEELSON_RETURN_IF_ERROR(lock(path, files));
  error = open_or_make(path_, files, file_);
  if (!error.ok()) return base::with_context("cannot open the database", error.status());
  KEELSON_RETURN_IF_ERROR(refuse_names(path, *file_));
  // Where files cannot be locked so, the other lock has to do.
  error = file_->lock_byte(kHeldByte);
  if (error.code == EWOULDBLOCK) return in_use_error(path);
  if (error = close_to_others(files, path_); !error.ok()) {
    warning_ = "other users of this machine may be able to read the database: " + error.text();
  }
  return absl::OkStatus();
}

}  // namespace keelson::sqlite
