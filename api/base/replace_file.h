// Writes a small file so that it is whole under its name, or still the old one.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/base/file.h"
#include "api/base/status.h"

namespace keelson::base {

// Uses PATH.tmp meanwhile, so one thread at a time for each path. Does not sync the folder.
inline absl::Status replace_file(FileSystem& files, const std::string& path, uint32_t permissions,
                                 std::string_view text) {
  const std::string draft = path + ".tmp";
  if (files.exists(draft)) (void)files.remove(draft);
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                           files.open(draft, OpenMode::kCreateNew, permissions));
  KEELSON_RETURN_IF_ERROR(file->write_at(0, text));
  KEELSON_RETURN_IF_ERROR(file->sync_all());
  return files.rename(draft, path);
}

}  // namespace keelson::base
