#include "shim/main/http2_debug.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <string>

#include "api/base/utf8.h"

namespace keelson::main {

bool http2_debug_enabled() {
  const char* settings = std::getenv("GODEBUG");
  return settings != nullptr &&
         std::string_view(settings).find("http2debug=2") != std::string_view::npos;
}

void print_header_field(std::string_view name, std::string_view value) {
  constexpr std::string_view kShown[] = {":authority",
                                         ":method",
                                         ":path",
                                         ":scheme",
                                         "client-api-version",
                                         "content-length",
                                         "content-type",
                                         "grpc-accept-encoding",
                                         "grpc-encoding",
                                         "grpc-timeout",
                                         "hasleader",
                                         "host",
                                         "te",
                                         "traceparent",
                                         "user-agent",
                                         "x-forwarded-for"};
  if (std::ranges::find(kShown, name) == std::end(kShown)) value = "***";
  if (name == ":path") value = value.substr(0, value.find('?'));
  const std::string line = "http2: decoded hpack field header field " + base::go_quote(name) +
                           " = " + base::go_quote(value) + "\n";
  (void)std::fputs(line.c_str(), stderr);
}

}  // namespace keelson::main
