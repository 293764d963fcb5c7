// The body of an HTTP/1.1 message (RFC 9112 6 and 7): which of the bytes are it and where it ends.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "shim/transport/http/http_stream.h"

namespace keelson::transport {

// Not thread-safe; one body at a time.
class Http1Body {
 public:
  // A length of 0 is no body.
  void begin_length(uint64_t length);
  void begin_chunks();
  void begin_until_close();

  enum class Step { kNeedMore, kWhole, kError };
  // Takes bytes off the front of `in` and adds those of the body to `out`, which may come to `most`
  // bytes. kNeedMore may leave some; hand them in again with more behind.
  Step next(std::string_view& in, std::string& out, uint64_t most);
  // The same without a copy: stops after one run of the body's bytes, which `data` then refers to.
  // kNeedMore holds only if `data` is empty. `held` bytes count against `most`.
  Step next_run(std::string_view& in, std::string_view& data, size_t held, uint64_t most);
  // The connection has ended: is the body whole by that?
  bool ends_with_connection() const { return state_ == State::kOpen; }
  // After kError: what a server answers.
  int error_status() const { return error_status_; }
  const char* error_text() const { return error_text_; }

 private:
  enum class State { kLength, kOpen, kChunkSize, kChunk, kChunkEnd, kTrailers, kDone };

  Step fail(int status, const char* text);
  // False: the line is not whole yet, or too long.
  bool take_line(std::string_view& in, std::string_view& line);
  bool on_line(std::string_view line, size_t held, uint64_t most);
  bool on_chunk_size(std::string_view line, size_t held, uint64_t most);

  State state_ = State::kDone;
  uint64_t left_ = 0;  // of the body or the chunk
  size_t trailer_bytes_ = 0;
  int error_status_ = 0;
  const char* error_text_ = "";
};

// Writes what the stream has, as far as the write has room. True when the end of the body is out.
bool write_http1_body(HttpStream& stream, bool chunked, Gather& out);

}  // namespace keelson::transport
