// Writes a small file so that it is whole under its name, or still the old one.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/base/file.h"

namespace keelson::base {

// Uses PATH.tmp meanwhile, so one thread at a time for each path. Does not sync the folder.
inline IoError replace_file(FileSystem& files, const std::string& path, uint32_t permissions,
                            std::string_view text) {
  const std::string draft = path + ".tmp";
  if (files.exists(draft)) (void)files.remove(draft);
  std::unique_ptr<File> file;
  IoError error = files.open(draft, OpenMode::kCreateNew, permissions, file);
  if (error.ok()) error = file->write_at(0, text);
  if (error.ok()) error = file->sync_all();
  return error.ok() ? files.rename(draft, path) : error;
}

}  // namespace keelson::base
