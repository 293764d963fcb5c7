#include "shim/os/identity.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/utsname.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "api/base/status.h"

namespace keelson::os {

namespace {

std::string first_line_with(const char* path, std::string_view prefix) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(prefix)) return line;
  }
  return "";
}

absl::StatusOr<std::string> read_inode(const std::string& path) {
  struct statx status = {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &status) != 0)
    return absl::ErrnoToStatus(errno, path);
  std::string out = std::to_string(status.stx_ino);
  if ((status.stx_mask & STATX_BTIME) == 0) return out;
  return out + " " + std::to_string(status.stx_btime.tv_sec) + "." +
         std::to_string(status.stx_btime.tv_nsec);
}

}  // namespace

std::string machine_identity() {
  utsname names = {};
  uname(&names);
  return std::string(names.nodename) + " " + first_line_with("/etc/machine-id", "");
}

std::string pod_namespace() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment once threads run.
  if (std::getenv("KUBERNETES_SERVICE_HOST") == nullptr) return "";
  const std::string search = first_line_with("/etc/resolv.conf", "search ");
  const size_t end = search.find(".svc.");
  return end == std::string::npos ? "" : search.substr(0, end);
}

absl::StatusOr<std::string> file_identity(const std::string& path) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  if (error) return absl::ErrnoToStatus(error.value(), path);
  KEELSON_ASSIGN_OR_RETURN(const std::string inode, read_inode(real));
  return real.string() + " " + inode;
}

std::string inode_identity(const std::string& path) {
  return read_inode(path).value_or("");
}

}  // namespace keelson::os
