// HTTP/1.1 answers out of a stream of bytes, for a client. Source: RFC 9112, as strict as with
// requests.
#pragma once

#include <string>
#include <string_view>

#include "shim/transport/http1/http1_body.h"
#include "shim/transport/service.h"

namespace keelson::transport {

// Not thread-safe; one answer at a time.
class Http1Answer {
 public:
  // The next answer is one to such a request.
  void begin(const HttpRequest& request);

  enum class Step { kNeedMore, kHead, kData, kWhole, kError };
  // Takes bytes off the front of `in` (kNeedMore may leave some; hand them in again with more
  // behind). Call again after kHead and kData. With kData and kWhole, `data` is the next part of
  // the body, and refers to `in`. kError: error() says what is wrong.
  Step next(std::string_view& in);
  // The connection has ended. Is the answer whole by that?
  bool ends_with_connection() const { return has_head_ && body_.ends_with_connection(); }
  // May the connection be used again after this answer?
  bool keep_alive() const { return keep_alive_; }
  const std::string& error() const { return error_; }

  HttpResponse response;  // without its body
  std::string_view data;

 private:
  bool fail(std::string_view what);
  bool parse_head(std::string_view head);
  bool parse_status(std::string_view line);
  bool find_length();

  bool to_head_ = false, has_head_ = false, http11_ = true, keep_alive_ = true;
  int interim_ = 0;  // answers of 1xx before this one
  Http1Body body_;
  std::string error_;
};

}  // namespace keelson::transport
