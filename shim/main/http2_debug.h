// GODEBUG=http2debug=2 makes etcd print the HTTP/2 header fields that it receives, which shows what
// a proxy or load balancer did to a request. Keelson prints the same lines.
#pragma once

#include <string_view>

namespace keelson::main {

// Whether the environment asks for these lines.
bool http2_debug_enabled();

// Writes one line to standard error. Unlike etcd, it hides values that may be credentials.
// Thread-safe.
void print_header_field(std::string_view name, std::string_view value);

}  // namespace keelson::main
