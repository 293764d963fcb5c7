// What goes with one state of the store: its values, and the database file that holds them.
// Installing a snapshot starts a new one; the old state keeps its own for its remaining readers.
#pragma once

#include <memory>

#include "backends/native/database/database_file.h"
#include "backends/storage/values/file_values.h"

namespace keelson::native {

struct Database {
  const std::shared_ptr<values::FileValues> values;
  // Null until keys were loaded from a file or saved to one. Set by the loading thread before the
  // state is published, and by the checkpoint thread afterwards.
  std::unique_ptr<DatabaseFile> file;
};

}  // namespace keelson::native
