#include "backends/transfer/objects/path.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

absl::Status check_path(std::string_view path) {
  for (const std::string_view name : split(path, '/')) {
    if (name.empty() || name == "." || name == ".." ||
        std::ranges::any_of(name, absl::ascii_iscntrl)) {
      return absl::InvalidArgumentError(
          "invalid object path \"" + percent_encode(path, kPlainInPath) +
          R"(": a name must not be empty, "." or "..", or contain a control character)");
    }
  }
  return absl::OkStatus();
}

absl::Status check_folder(std::string_view folder) {
  return folder.empty() ? absl::OkStatus() : check_path(folder);
}

std::string join_path(std::string_view folder, std::string_view name) {
  std::string path(folder);
  if (!folder.empty() && !name.empty() && !folder.ends_with('/')) path += '/';
  return path.append(name);
}

absl::Status wrong_upload_size(std::string_view path, uint64_t announced, uint64_t given) {
  return absl::InvalidArgumentError("the upload of " + std::string(path) + " announced " +
                                    std::to_string(announced) + " bytes but was given " +
                                    std::to_string(given));
}

absl::Status already_committed(std::string_view path) {
  return absl::FailedPreconditionError("the upload of " + std::string(path) +
                                       " is already committed");
}

absl::Status store_cancelled() {
  return absl::CancelledError("the object store is shutting down");
}

}  // namespace keelson::objects
