// The errors of MySQL, MariaDB, their proxies and the client library, as those of
// backends/sql/driver/errors.h. Pure.
#pragma once

#include <string_view>

#include "absl/status/status.h"

namespace keelson::mysql {

// The error of a statement. Servers quote values and parts of the statement, which may be a
// client's data. So the message ends at its first quotation, unless that is known to be a name.
absl::Status statement_error(unsigned number, std::string_view message);

}  // namespace keelson::mysql
