#include "shim/transport/http1/http1_writer.h"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace keelson::transport::http1 {

void append_field(std::string_view name, std::string_view value, std::string& out) {
  bool start = true;
  for (char c : name) {
    out.push_back(start ? static_cast<char>(std::toupper(static_cast<unsigned char>(c))) : c);
    start = c == '-';
  }
  out += ": ";
  // A line break in a value would start a header of its own.
  for (char c : value) out.push_back(c == '\r' || c == '\n' ? ' ' : c);
  out += "\r\n";
}

bool write_body(HttpStream& stream, bool chunked, Gather& out) {
  while (stream.body().size() > 0) {
    if (out.full()) return false;
    const BodyQueue& body = stream.body();
    const bool by_piece = stream.chunk_per_piece();
    const size_t chunk = by_piece ? body.piece_size() : std::min(body.size(), Gather::kBatchBytes);
    const size_t written = by_piece ? body.piece_written() : 0;
    const size_t n = std::min(chunk - written, Gather::kBatchBytes);
    if (chunked && written == 0) {
      char head[20];
      char* end = std::to_chars(head, head + 16, chunk, 16).ptr;
      *end++ = '\r';
      *end++ = '\n';
      out.append(head, static_cast<size_t>(end - head));
    }
    stream.write(n, out);
    if (chunked && written + n == chunk) out.append("\r\n", 2);
  }
  if (!stream.finished()) return false;
  if (chunked) out.append("0\r\n\r\n", 5);
  return true;
}

}  // namespace keelson::transport::http1
