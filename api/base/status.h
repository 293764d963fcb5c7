// Conversions between absl::Status and the error strings of older modules, where "" means success.
// Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace keelson::base {

// OK for "", otherwise `code` with `error` as the message.
inline absl::Status to_status(const std::string& error,
                              absl::StatusCode code = absl::StatusCode::kFailedPrecondition) {
  return error.empty() ? absl::OkStatus() : absl::Status(code, error);
}

// "" for OK, otherwise the message, which is never empty.
inline std::string error_text(const absl::Status& status) {
  if (status.ok()) return "";
  return status.message().empty() ? status.ToString() : std::string(status.message());
}

}  // namespace keelson::base
