// HTTP requests and answers as plain values, for those who serve them and those who ask.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/peer.h"

namespace keelson::base {

using Metadata = std::vector<std::pair<std::string, std::string>>;  // names in lower case

struct HttpRequest {
  std::string method, path, query;  // path without query, not decoded; query without "?"
  Metadata headers;
  std::string body;
  Peer peer;  // who asks; a client leaves it empty
};

struct HttpResponse {
  int status = 200;
  Metadata headers;
  std::string body;
};

// The first value of a header, which points into `headers`. `name` is in lower case.
inline std::optional<std::string_view> find_header(const Metadata& headers, std::string_view name) {
  for (const auto& [key, value] : headers) {
    if (key == name) return value;
  }
  return std::nullopt;
}

// Likewise, but "" if it is absent.
inline std::string_view header(const Metadata& headers, std::string_view name) {
  return find_header(headers, name).value_or("");
}

// Plain text with the headers of Go's http.Error().
inline HttpResponse text_response(int status, std::string text) {
  return {status,
          {{"content-type", "text/plain; charset=utf-8"}, {"x-content-type-options", "nosniff"}},
          std::move(text)};
}

inline HttpResponse method_not_allowed(std::string_view allowed) {
  HttpResponse response = text_response(405, "Method Not Allowed\n");
  response.headers.emplace_back("allow", allowed);
  return response;
}

// Answers requests whose bodies are small, both ways. Runs on an io thread, must not block;
// `respond` may be called later from any thread, once. http_stream.h has the others.
using HttpHandler = std::function<void(HttpRequest, std::function<void(HttpResponse)> respond)>;

}  // namespace keelson::base
