// Interprets the responses of S3 and STS: the result, or an error that says what to do. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/transfer/objects/http.h"
#include "backends/transfer/objects/xml.h"

namespace keelson::objects {

struct Reply {
  // Unavailable if another attempt may succeed. Never NotFound: callers look at `error_code`.
  absl::Status status;
  std::string error_code;  // the server's, such as NoSuchKey; "" if it gave none
  HttpResponse http;
  XmlElement xml;

  static Reply failure(absl::Status status);
};

// `root` names the XML element that a successful response consists of, or is "" if it has none.
// `secrets` are removed from the server's message, which may quote the request.
Reply read_reply(absl::StatusOr<HttpResponse> response, std::string_view root,
                 const std::vector<std::string_view>& secrets);

// The error for a response other than 2xx from a container's credentials endpoint, without `token`.
absl::Status container_error(const HttpResponse& http, std::string_view token);

// The error for a 2xx response that lacks `what`.
absl::Status unexpected_response(std::string_view what);

}  // namespace keelson::objects
