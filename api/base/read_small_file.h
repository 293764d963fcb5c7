// Reads a file that a server keeps for itself, and that is short unless it is damaged.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "api/base/file.h"
#include "api/base/status.h"

namespace keelson::base {

// At most its first MiB. Blocks. Thread-safe.
inline absl::StatusOr<std::string> read_small_file(FileSystem& files, const std::string& path) {
  constexpr uint64_t kMaxBytes = uint64_t{1} << 20;
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.open(path, OpenMode::kRead, 0));
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  std::string text;
  KEELSON_RETURN_IF_ERROR(file->read_at(0, std::min(size, kMaxBytes), text));
  return text;
}

}  // namespace keelson::base
