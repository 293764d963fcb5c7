// HTTP/1.1 requests and answers out of a stream of bytes. Boost.Beast parses the syntax. These
// classes add the limits, and are strict where leniency lets two parsers disagree (RFC 9112
// section 11). They are not thread-safe, and read one message at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "shim/transport/service.h"

namespace keelson::transport {

// The result of next(), which takes bytes off the front of its input.
enum class Http1Step {
  kNeedMore,  // hand in again what is left, with more behind it
  kHead,      // the head is in; call again
  kData,      // a part of the body is in; call again
  kWhole,
  kError,  // the connection must close
};

struct Http1Error {
  int status = 0;  // that a server answers with
  std::string text;
};

template <bool kIsRequest>
class Http1Message;

// Reads requests.
class Http1Parser {
 public:
  explicit Http1Parser(size_t max_body);
  ~Http1Parser();

  // A request without a body is kWhole at once. There is no kData: the body collects in
  // `request.body`, of which a caller may take what is there between the calls.
  Http1Step next(std::string_view& in);
  // Ready for the next request.
  void reset();
  // The present request's body may have any size.
  void allow_any_size() { most_ = UINT64_MAX; }

  HttpRequest request;
  bool keep_alive = true;  // the client's wish
  bool expects_continue = false;
  bool http11() const;
  // Such a wish of HTTP/1.0 is one that the answer has to grant.
  bool asks_to_keep_alive() const { return keep_alive && !http11(); }
  bool at_start() const;

  // After kError: the first line was no HTTP at all, so that an answer would not be understood.
  bool not_http() const;
  int error_status() const { return error_.status; }
  const std::string& error_text() const { return error_.text; }

 private:
  Http1Step on_head();
  Http1Step fail(Http1Error error);

  const size_t max_body_;
  uint64_t most_ = max_body_;  // of the present request
  std::unique_ptr<Http1Message<true>> message_;
  Http1Error error_;
};

// Reads answers, and skips those with a status of 1xx.
class Http1Answer {
 public:
  Http1Answer();
  ~Http1Answer();

  // The next answer is one to such a request. Precedes all other calls.
  void begin(const HttpRequest& request);
  // With kData and kWhole, `data` is the next part of the body, and refers to `in`.
  Http1Step next(std::string_view& in);
  // The connection has ended. Is the answer whole by that?
  bool ends_with_connection() const;
  // May the connection be used again after this answer?
  bool keep_alive() const;
  // After kError.
  const std::string& error() const { return error_; }

  HttpResponse response;  // without its body
  std::string_view data;

 private:
  void begin_message();
  Http1Step fail(const std::string& what);

  bool to_head_ = false;
  int interim_ = 0;  // answers of 1xx before this one
  std::unique_ptr<Http1Message<false>> message_;
  std::string error_;
};

}  // namespace keelson::transport
