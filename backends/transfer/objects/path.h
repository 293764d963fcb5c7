// The rules for paths and upload sizes that all object stores share. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace keelson::objects {

// InvalidArgument unless every name between slashes is other than "", "." and "..", and has no
// control character.
absl::Status check_path(std::string_view path);
// Likewise, but accepts "" for the root.
absl::Status check_folder(std::string_view folder);

// "folder/name", or just one of them if the other is "".
std::string join_path(std::string_view folder, std::string_view name);

// The error for an upload of `announced` bytes that was given `given`.
absl::Status wrong_upload_size(std::string_view path, uint64_t announced, uint64_t given);
// The error for a call after Upload::commit() or ObjectStore::cancel().
absl::Status already_committed(std::string_view path);
absl::Status store_cancelled();

}  // namespace keelson::objects
