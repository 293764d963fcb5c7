#include "api/base/file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace keelson::base {

namespace {
constexpr uint64_t kFreedAtOnce = uint64_t{4} << 20;
}

std::string IoError::text() const {
  if (ok()) return "";
  return what + ": " + std::strerror(code);
}

IoError FileSystem::stat(const std::string& path, FileInfo& out) {
  out = {.kind = FileInfo::Kind::kFolder};
  if (std::vector<std::string> names; list(path, names).ok()) return {};
  out.kind = FileInfo::Kind::kFile;
  std::unique_ptr<File> file;
  IoError error = open(path, OpenMode::kRead, 0, file);
  return error.ok() ? file->size(out.size) : error;
}

IoError truncate_in_steps(File& file, uint64_t size) {
  uint64_t left = 0;
  IoError error = file.size(left);
  while (error.ok() && left > size) {
    left -= std::min(kFreedAtOnce, left - size);
    error = file.truncate(left);
  }
  return error;
}

void free_in_steps(File& file) {
  uint64_t size = 0, names = 0;
  if (!file.names(names).ok() || names > 0 || !file.size(size).ok() || size <= kFreedAtOnce) return;
  // A step that fails only leaves more to the close.
  (void)truncate_in_steps(file, (size - 1) % kFreedAtOnce + 1);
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

IoError make_folders(FileSystem& files, const std::string& path) {
  for (size_t at = 0; at != std::string::npos;) {
    at = path.find('/', at + 1);
    const std::string dir = path.substr(0, at);
    if (dir.ends_with('/')) continue;  // "//", or at the end
    const bool there = files.exists(dir);
    IoError error = there ? IoError{} : files.make_dir(dir, 0700);
    if (error.ok()) error = files.sync_dir(folder_of(dir));
    const bool foreign = error.code == EACCES || error.code == EINVAL || error.code == EROFS;
    if (!error.ok() && !(there && foreign)) return error;
  }
  return {};
}

IoError open_to_lock(FileSystem& files, const std::string& path, std::unique_ptr<File>& out) {
  IoError error = files.open(path, OpenMode::kReadWrite, 0, out);
  const bool only_read = error.code == EACCES || error.code == EPERM || error.code == EROFS;
  return only_read ? files.open(path, OpenMode::kRead, 0, out) : error;
}

}  // namespace keelson::base
