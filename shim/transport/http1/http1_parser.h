// HTTP/1.1 requests out of a stream of bytes. Source: RFC 9112, strict where leniency lets two
// parsers disagree (RFC 9112 section 11).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "shim/transport/http1/http1_body.h"
#include "shim/transport/service.h"

namespace keelson::transport {

// Not thread-safe; one request at a time.
class Http1Parser {
 public:
  explicit Http1Parser(size_t max_body) : max_body_(max_body) {}

  enum class Step { kNeedMore, kHead, kRequest, kError };
  // Takes bytes off the front of `in` (kNeedMore may leave some; hand them in again with more
  // behind). kHead: the head is in and a body follows; call again. kRequest: `request` is whole.
  // The body collects in `request.body`, of which a caller may take what is there between the
  // calls. kError: error_status() and error_text() say what to answer; then the connection must
  // close.
  Step next(std::string_view& in);
  // Ready for the next request.
  void reset();
  // The present request's body may have any size.
  void allow_any_size() { most_ = UINT64_MAX; }

  HttpRequest request;
  bool keep_alive = true;  // the client's wish
  bool http11() const { return http11_; }
  // Such a wish of HTTP/1.0 is one that the answer has to grant.
  bool asks_to_keep_alive() const { return keep_alive && !http11_; }
  bool expects_continue = false;
  // After an error: the first line was no HTTP at all, so that an answer would not be understood.
  bool not_http() const { return not_http_; }
  bool at_start() const { return !has_head_; }
  int error_status() const { return error_status_; }
  const std::string& error_text() const { return error_text_; }

 private:
  Step fail(int status, std::string text);
  Step parse_head(std::string_view head);
  bool parse_request_line(std::string_view line);
  std::string_view take_host(std::string_view target);
  bool apply_headers();
  bool apply_length(std::string_view value, uint64_t& length, bool& has_length);

  const size_t max_body_;
  uint64_t most_ = max_body_;  // of the present request
  bool has_head_ = false, no_body_ = false, http11_ = true;
  std::string host_;  // of the target, "" in most cases
  Http1Body body_;
  bool not_http_ = false;
  int error_status_ = 0;
  std::string error_text_;
};

}  // namespace keelson::transport
