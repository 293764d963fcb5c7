// Reads a file that is short unless it is damaged or the wrong one, such as a key or a token.
#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>

#include "api/base/file.h"
#include "api/base/status.h"

namespace keelson::base {

// Fails if it has more than 4 MiB. Blocks. Thread-safe.
inline absl::StatusOr<std::string> read_small_file(FileSystem& files, const std::string& path) {
  constexpr uint64_t kMaxBytes = uint64_t{4} << 20;
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.open(path, OpenMode::kRead, 0));
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  if (size > kMaxBytes) return io_error(EFBIG, "read " + path);
  std::string text;
  KEELSON_RETURN_IF_ERROR(file->read_at(0, size, text));
  return text;
}

}  // namespace keelson::base
