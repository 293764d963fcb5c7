#include "shim/os/openers.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <system_error>
#include <vector>

namespace keelson::os {

namespace {

// As far as they can be read: a process may end at any moment.
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error))
    entries.push_back(each->path());
  return entries;
}

bool has_open(const std::filesystem::path& process, const std::filesystem::path& file) {
  for (const std::filesystem::path& descriptor : entries_of(process / "fd")) {
    std::error_code error;
    // The name comes first, because to look at another file could hang on a dead network mount.
    const bool same_name = read_symlink(descriptor, error).filename() == file.filename();
    if (same_name && equivalent(descriptor, file, error)) return true;
  }
  return false;
}

}  // namespace

std::string find_opener(const std::string& path) {
  std::error_code error;
  const std::filesystem::path file = std::filesystem::canonical(path, error);
  if (error) return "";
  const std::string own_id = std::to_string(getpid());
  for (const std::filesystem::path& process : entries_of("/proc")) {
    const std::string id = process.filename();
    const bool is_process = id.find_first_not_of("0123456789") == std::string::npos;
    if (!is_process || id == own_id || !has_open(process, file)) continue;
    std::string name;
    std::getline(std::ifstream(process / "comm"), name);
    return "process " + id + " (" + name + ")";
  }
  return "";
}

}  // namespace keelson::os
