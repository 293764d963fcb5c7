#include "api/base/file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::base {

namespace {
constexpr uint64_t kFreedAtOnce = uint64_t{4} << 20;
constexpr char kErrnoPayload[] = "keelson/errno";  // in decimal
}  // namespace

absl::Status io_error(int number, std::string_view what) {
  KEELSON_CHECK(number != 0, "a failed operation has an errno");
  absl::Status error(absl::ErrnoToStatusCode(number),
                     std::string(what) + ": " + std::strerror(number));
  error.SetPayload(kErrnoPayload, absl::Cord(absl::string_view(std::to_string(number))));
  return error;
}

int errno_of(const absl::Status& status) {
  if (status.ok()) return 0;
  const auto payload = status.GetPayload(kErrnoPayload);
  int number = 0;
  return payload && absl::SimpleAtoi(std::string(*payload), &number) ? number : 0;
}

absl::Status truncate_in_steps(File& file, uint64_t size) {
  KEELSON_ASSIGN_OR_RETURN(uint64_t left, file.size());
  while (left > size) {
    left -= std::min(kFreedAtOnce, left - size);
    KEELSON_RETURN_IF_ERROR(file.truncate(left));
  }
  return absl::OkStatus();
}

void free_in_steps(File& file) {
  const absl::StatusOr<uint64_t> names = file.names();
  if (!names.ok() || *names > 0) return;
  const absl::StatusOr<uint64_t> size = file.size();
  if (!size.ok() || *size <= kFreedAtOnce) return;
  // A step that fails only leaves more to the close.
  (void)truncate_in_steps(file, (*size - 1) % kFreedAtOnce + 1);
}

void close_in_steps(std::unique_ptr<File> file) {
  if (file != nullptr) free_in_steps(*file);
}

std::string folder_of(std::string_view path) {
  const auto strip = [&path] {
    while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  };
  strip();
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  path = path.substr(0, slash + 1);
  strip();
  return std::string(path);
}

absl::Status make_folders(FileSystem& files, const std::string& path) {
  for (size_t at = 0; at != std::string::npos;) {
    at = path.find('/', at + 1);
    const std::string dir = path.substr(0, at);
    if (dir.ends_with('/')) continue;  // "//", or at the end
    const bool there = files.exists(dir);
    absl::Status error = there ? absl::OkStatus() : files.make_dir(dir, 0700);
    if (error.ok()) error = files.sync_dir(folder_of(dir));
    const int number = errno_of(error);
    const bool foreign = number == EACCES || number == EINVAL || number == EROFS;
    if (!error.ok() && !(there && foreign)) return error;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<File>> open_to_lock(FileSystem& files, const std::string& path) {
  absl::StatusOr<std::unique_ptr<File>> file = files.open(path, OpenMode::kReadWrite, 0);
  const int number = errno_of(file.status());
  const bool only_read = number == EACCES || number == EPERM || number == EROFS;
  if (only_read) return files.open(path, OpenMode::kRead, 0);
  return file;
}

}  // namespace keelson::base
