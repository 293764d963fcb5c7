// Writes the fields and bodies of HTTP/1.1 requests and answers (RFC 9112).
#pragma once

#include <string>
#include <string_view>

#include "shim/transport/http/http_stream.h"

namespace keelson::transport::http1 {

// Writes a field, its name as Go writes it: "Content-Type".
void append_field(std::string_view name, std::string_view value, std::string& out);

// Writes what the stream has, as far as the write has room. True when the end of the body is out.
// Runs on the stream's loop.
bool write_body(HttpStream& stream, bool chunked, Gather& out);

}  // namespace keelson::transport::http1
