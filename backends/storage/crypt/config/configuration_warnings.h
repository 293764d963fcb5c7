// Reports the parts of a valid EncryptionConfiguration that may leave data unencrypted by mistake.
#pragma once

#include <string_view>

#include "api/base/log.h"

namespace keelson::crypt {

// Logs one warning for each resource name in `text` that may match nothing, such as `secret` for
// `secrets`. Logs nothing if read_configuration() rejects `text`. Thread-safe.
void log_configuration_warnings(std::string_view text, base::Logger& logger);

}  // namespace keelson::crypt
