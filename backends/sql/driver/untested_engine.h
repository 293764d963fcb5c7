// Databases that speak the protocol of PostgreSQL or MySQL, but lack features that the log needs.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace keelson::sql {

struct UntestedEngine {
  std::string summary;  // its name, and what it lacks
  std::string advice;

  // kRejected, with both.
  absl::Status refusal() const;
  // Adds the summary to a kRejected of a statement, whose own words rarely name the engine.
  absl::Status explain(const absl::Status& failure) const;
};

// `version` is what the server says about itself. None for PostgreSQL, MySQL, MariaDB and the
// services that are built from them.
std::optional<UntestedEngine> find_untested_engine(std::string_view version);

}  // namespace keelson::sql
