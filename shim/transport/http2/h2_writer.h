// What a connection sends: HTTP/2 frames, HPACK of the answers, and the peer's windows.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "shim/transport/http2/h2_frame.h"
#include "shim/transport/http2/h2_stream.h"
#include "shim/transport/io/gather.h"

namespace keelson::transport {

struct HeaderField {
  std::string_view name, value;  // the name in lower case
};

// One per connection, on its io thread. Frames of streams go into the Gather of the present write;
// all others may come at any time and wait for the next one, in which they go first.
class H2Writer {
 public:
  // Frames of the connection, and resets of streams.
  void control(h2::FrameHead head, std::string_view payload);
  void control(uint8_t type, int32_t id, uint32_t value);  // with 4 bytes of payload
  size_t waiting() const { return waiting_.size(); }

  // Between these two the frames of streams may be written. end() tells whether there were any.
  void begin(Gather& gather);
  bool end();
  Gather* gather() { return gather_; }

  // The two heads and the trailers that nearly every call has take a byte or two each, from HPACK's
  // dynamic table.
  void grpc_head(int32_t id);
  void grpc_ok(int32_t id);
  void headers(int32_t id, std::span<const HeaderField> fields, bool end_stream);
  // Starts a DATA frame of at most `length` bytes of the stream's body, takes them from the
  // windows, and gives their number: the caller appends as many. 0: there is no room.
  size_t data(H2Stream& stream, size_t length, bool end_stream = false);

  // Ends a stream whose last DATA frame did not.
  void end_stream(int32_t id) { stream_head(h2::kData, h2::kEndStream, id, 0); }

  // The connection's window. False: it grows beyond what is allowed.
  bool widen(uint32_t bytes) { return (window_ += bytes) <= h2::kLargestWindow; }
  bool has_room() const { return window_ > 0; }
  // The peer's limit for the table of our encoder.
  void limit_table(uint32_t bytes);

 private:
  void stream_head(uint8_t type, uint8_t flags, int32_t id, size_t length);
  void append_waiting();
  void begin_block();
  void write_block(int32_t id, bool end_stream);

  Gather* gather_ = nullptr;
  std::string waiting_, block_;
  int64_t window_ = h2::kFirstWindow;
  // Places in the dynamic table; 0: not in it.
  uint8_t content_type_ = 0, ok_ = 0;
  bool use_table_ = true, tell_table_ = false;
  bool streams_wrote_ = false;  // since begin()
};

}  // namespace keelson::transport
