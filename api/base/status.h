// Helpers for absl::Status: early returns, context, and conversions from the error strings of
// older modules, where "" means success. Thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

// Returns from the calling function if `expression`, an absl::Status, is an error.
#define KEELSON_RETURN_IF_ERROR(expression) \
  KEELSON_RETURN_IF_ERROR_AS(KEELSON_STATUS_NAME(__COUNTER__), expression)

// Likewise for an absl::StatusOr; otherwise moves its value to `target`, which may be a
// declaration. Expands to several statements, so it cannot be the body of an `if` without braces.
#define KEELSON_ASSIGN_OR_RETURN(target, expression) \
  KEELSON_ASSIGN_OR_RETURN_AS(KEELSON_STATUS_NAME(__COUNTER__), target, expression)

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are declarations.
#define KEELSON_RETURN_IF_ERROR_AS(name, expression)                 \
  do {                                                               \
    if (::absl::Status name = (expression); !name.ok()) return name; \
  } while (false)
#define KEELSON_ASSIGN_OR_RETURN_AS(name, target, expression) \
  auto name = (expression);                                   \
  if (!name.ok()) return std::move(name).status();            \
  target = *std::move(name)
// NOLINTEND(bugprone-macro-parentheses)
#define KEELSON_STATUS_NAME(number) KEELSON_STATUS_PASTE(number)
#define KEELSON_STATUS_PASTE(number) keelson_status_##number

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

// `status` with the message "context: message" and the same code, but without payloads. OK stays
// OK.
inline absl::Status with_context(std::string_view context, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), std::string(context) + ": " + error_text(status)};
}

}  // namespace keelson::base
