#include "shim/config/reloaded_file.h"

#include <memory>

#include "api/base/status.h"

namespace keelson::config {

absl::StatusOr<std::string> ReloadedFile::read() {
  returned_ = read_text();
  return returned_;
}

std::optional<absl::StatusOr<std::string>> ReloadedFile::poll() {
  const absl::StatusOr<std::string> text = read_text();
  const bool is_stable = std::exchange(last_polled_, text) == text;
  if (!is_stable || text == returned_) return std::nullopt;
  returned_ = text;
  return returned_;
}

absl::StatusOr<std::string> ReloadedFile::read_text() const {
  constexpr size_t kMaxBytes = size_t{16} << 20;
  KEELSON_ASSIGN_OR_RETURN(const base::FileInfo info, files_.stat(path_));
  if (info.kind != base::FileInfo::Kind::kFile || info.size > kMaxBytes)
    return absl::InvalidArgumentError("expected a regular file of at most 16 MiB");
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files_.open(path_, base::OpenMode::kRead, 0));
  std::string text;
  KEELSON_RETURN_IF_ERROR(file->read_at(0, info.size, text));
  return text;
}

}  // namespace keelson::config
