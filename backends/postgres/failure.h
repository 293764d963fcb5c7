// What a failure of PostgreSQL means to the log, and its words for people.
#pragma once

#include <string>
#include <string_view>

#include "backends/sql/driver/session.h"

namespace keelson::postgres {

// By the SQLSTATE of an answer (the documentation's appendix "PostgreSQL Error Codes"); "" is a
// failure that no server told of.
absl::StatusCode failure_of(std::string_view sqlstate);

// A message of a server or of libpq, which may have several lines, as one.
std::string one_line(std::string_view text);

}  // namespace keelson::postgres
