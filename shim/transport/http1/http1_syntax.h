// The lines that requests and answers of HTTP/1.1 are made of (RFC 9112). Pure.
#pragma once

#include <string>
#include <string_view>

#include "shim/transport/service.h"

namespace keelson::transport::http1 {

// Of a head, and of all trailers together.
inline constexpr size_t kMaxHeadBytes = 64 * 1024;

bool is_token(std::string_view text);
std::string_view trim(std::string_view text);  // of spaces and tabs
std::string lower(std::string_view text);
// Is `word` in the comma-separated list?
bool lists(std::string_view list, std::string_view word);
// The line up to `newline`, with or without a carriage return.
std::string_view cut_line(std::string_view text, size_t newline);

// Takes a whole head, its empty line included, off the front of `in`. "" where the end has not come
// yet, or `too_long` is set.
std::string_view take_head(std::string_view& in, bool& too_long);
// Adds the field of one line. "" or what is wrong with it.
std::string_view parse_field(std::string_view line, Metadata& out);
// The value of a content-length. False: it is no number, or too large for any body.
bool parse_length(std::string_view value, uint64_t& out);

// Writes a field, its name as Go writes it: "Content-Type".
void append_field(std::string_view name, std::string_view value, std::string& out);

}  // namespace keelson::transport::http1
