// Helpers for destinations that claim files before the source is read. One thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "cli/migrate/parts.h"

namespace keelson::migrate {

// The files and directories that a claim creates, so that a failed command can remove them.
class NewPaths {
 public:
  explicit NewPaths(const Parts& parts) : parts_(parts) {}
  // Records `path` and the directories above it, as far as they do not exist yet.
  void add(const std::string& path);
  void add_existing(const std::string& path) { paths_.push_back(path); }
  // Removes them, newest first. A directory that is not empty stays.
  void remove();
  void keep() { paths_.clear(); }

 private:
  const Parts parts_;
  std::vector<std::string> paths_;
};

// The error for a `destination` that another command has claimed.
absl::Status claimed_error(const std::string& destination);

// Logs `undone`, the result of removing a database's marker, if it is an error.
void warn_if_still_marked(const Parts& parts, const absl::Status& undone);

// Opens or creates `path` without truncating it, and locks it for as long as `out` lives.
// EWOULDBLOCK if another process has it, or has just renamed or removed it.
absl::Status lock_new_file(base::FileSystem& files, const std::string& path,
                           std::unique_ptr<base::File>& out);

}  // namespace keelson::migrate
