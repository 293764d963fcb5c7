#include "shim/transport/client/http1_answer.h"

#include <cctype>
#include <utility>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/http1/http1_syntax.h"

namespace keelson::transport {
namespace {

constexpr int kMostInterim = 5;  // as Go's client takes

}  // namespace

void Http1Answer::begin(const HttpRequest& request) {
  *this = {};
  to_head_ = request.method == "HEAD";
}

bool Http1Answer::fail(std::string_view what) {
  error_ = "malformed HTTP response: ";
  error_ += what;
  return false;
}

bool Http1Answer::parse_status(std::string_view line) {
  const bool known = line.starts_with("HTTP/1.1 ") || line.starts_with("HTTP/1.0 ");
  const std::string_view code = line.substr(0, 12).substr(known ? 9 : 0);
  if (!known || code.size() != 3 || (line.size() > 12 && line[12] != ' '))
    return fail("no status line");
  int status = 0;
  for (char c : code) {
    if (std::isdigit(static_cast<unsigned char>(c)) == 0) return fail("no status line");
    status = status * 10 + (c - '0');
  }
  if (status < 100) return fail("no status line");
  http11_ = line[7] == '1';
  response.status = status;
  return true;
}

bool Http1Answer::find_length() {
  bool chunked = false, has_length = false;
  uint64_t length = 0;
  keep_alive_ = http11_;
  for (const auto& [name, value] : response.headers) {
    if (name == "content-length") {
      uint64_t given = 0;
      if (!http1::parse_length(value, given) || (has_length && given != length))
        return fail("bad Content-Length");
      has_length = true;
      length = given;
    } else if (name == "transfer-encoding") {
      if (chunked || http1::lower(value) != "chunked") return fail("unsupported transfer encoding");
      chunked = true;
    } else if (name == "connection") {
      if (http1::lists(value, "close")) keep_alive_ = false;
      if (!http11_ && http1::lists(value, "keep-alive")) keep_alive_ = true;
    }
  }
  if (chunked && has_length) return fail("ambiguous body length");
  if (to_head_ || has_no_body(response.status)) {
    body_.begin_length(0);
  } else if (chunked) {
    body_.begin_chunks();
  } else if (has_length) {
    body_.begin_length(length);
  } else {
    keep_alive_ = false;
    body_.begin_until_close();
  }
  return true;
}

bool Http1Answer::parse_head(std::string_view head) {
  response = {};
  size_t newline = head.find('\n');
  if (!parse_status(http1::cut_line(head, newline))) return false;
  head.remove_prefix(newline + 1);
  while ((newline = head.find('\n')) != head.npos) {
    const std::string_view line = http1::cut_line(head, newline);
    head.remove_prefix(newline + 1);
    if (line.empty()) break;
    const std::string_view wrong = http1::parse_field(line, response.headers);
    if (!wrong.empty()) return fail(wrong);
  }
  return find_length();
}

Http1Answer::Step Http1Answer::next(std::string_view& in) {
  while (!has_head_) {
    bool too_long = false;
    const std::string_view head = http1::take_head(in, too_long);
    if (too_long) return fail("headers too large"), Step::kError;
    if (head.empty()) return Step::kNeedMore;
    if (!parse_head(head)) return Step::kError;
    has_head_ = response.status >= 200;
    if (has_head_) return Step::kHead;
    // Nobody asked for another protocol (101).
    if (response.status == 101 || ++interim_ > kMostInterim)
      return fail("unexpected status " + std::to_string(response.status)), Step::kError;
  }
  switch (body_.next_run(in, data, 0, UINT64_MAX)) {
    case Http1Body::Step::kNeedMore:
      return data.empty() ? Step::kNeedMore : Step::kData;
    case Http1Body::Step::kWhole:
      return Step::kWhole;
    case Http1Body::Step::kError:
      break;
  }
  return fail(body_.error_text()), Step::kError;
}

}  // namespace keelson::transport
