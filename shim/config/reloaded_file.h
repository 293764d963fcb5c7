// A file of rules that the operator may edit while the server runs. Not thread-safe. Its methods
// block on the disk.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "api/base/file.h"

namespace keelson::config {

class ReloadedFile {
 public:
  // `files` outlives this object.
  ReloadedFile(base::FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}

  const std::string& path() const { return path_; }
  // The text now. Fails unless the path leads to a regular file of at most 16 MiB.
  absl::StatusOr<std::string> read();
  // What read() would give, if that has changed since it was last returned. The first half of a
  // file that is being written may be valid, so two calls in a row must find the same.
  std::optional<absl::StatusOr<std::string>> poll();

 private:
  absl::StatusOr<std::string> read_text() const;

  base::FileSystem& files_;
  const std::string path_;
  absl::StatusOr<std::string> returned_, last_polled_;
};

}  // namespace keelson::config
