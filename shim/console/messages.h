// Reads the console's HTTP requests and builds its responses. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/http.h"
#include "api/model/errors.h"
#include "shim/http/query.h"

namespace keelson::console {

using Json = nlohmann::json;
using JsonOrError = absl::StatusOr<Json>;

// The bytes of a parameter that is written as diagnostics::printable() writes keys; "" if absent.
// InvalidArgument for any other use of a backslash.
absl::StatusOr<std::string> key_parameter(const http::Query& query, std::string_view name);
// A decimal number that is not negative; 0 if absent.
absl::StatusOr<int64_t> number_parameter(const http::Query& query, std::string_view name);

// A store's error with etcd's code and text.
absl::Status store_status(model::Error error);

// All responses have the security headers. An error's body is {"error": message}.
base::HttpResponse make_response(int status, std::string_view content_type, std::string body);
base::HttpResponse error_response(int status, std::string_view message);
base::HttpResponse json_response(const JsonOrError& result);

}  // namespace keelson::console
