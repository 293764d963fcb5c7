// An object store in a directory, which may be on NFS and shared by several processes.
//
// An object is written to a hidden temporary file in its folder, synced and renamed. Files have
// mode 0600 and folders 0700. Folders are created when needed, and those below the root are
// removed when they become empty.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/file.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::objects {

// Does no I/O. `files` and `clock` outlive the store. `seed` makes the names of temporary files
// differ from those of other processes.
std::unique_ptr<ObjectStore> make_directory_store(std::string root, base::FileSystem& files,
                                                  const base::Clock& clock, uint64_t seed);

}  // namespace keelson::objects
