// What all components of one SQL log share and none owns.
#pragma once

#include <cstdint>
#include <cstdlib>

#include "absl/status/status.h"
#include "api/base/status.h"
#include "backends/sql/driver/database.h"
#include "backends/sql/options.h"

namespace keelson::sql {

// Constant, and outlives the components.
struct Environment : SqlRuntime {
  SqlOptions options;
  Database& database;
  int64_t instance;  // random at each start, so that no batch ID repeats

  // Returns only if SqlOptions::fatal does.
  void fatal(const absl::Status& status) const {
    const std::string text = base::error_text(status);
    KEELSON_LOG(logger, kFatal, "unrecoverable database error", {"error", text});
    if (!options.fatal) std::_Exit(1);
    options.fatal(text);
  }
};

}  // namespace keelson::sql
