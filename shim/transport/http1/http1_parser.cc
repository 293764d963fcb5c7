#include "shim/transport/http1/http1_parser.h"

#include <algorithm>
#include <utility>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/http1/http1_syntax.h"

namespace keelson::transport {

using http1::lists;
using http1::lower;

void Http1Parser::reset() {
  request = {};
  keep_alive = http11_ = true;
  expects_continue = has_head_ = false;
  most_ = max_body_;
  host_.clear();
}

Http1Parser::Step Http1Parser::fail(int status, std::string text) {
  error_status_ = status;
  error_text_ = std::move(text);
  keep_alive = false;
  return Step::kError;
}

// The path and query of a target that may be a whole URL, as proxies are asked.
std::string_view Http1Parser::take_host(std::string_view target) {
  for (std::string_view scheme : {"http://", "https://"}) {
    if (lower(target.substr(0, scheme.size())) != scheme) continue;
    target.remove_prefix(scheme.size());
    const size_t end = std::min(target.find_first_of("/?"), target.size());
    const std::string_view authority = target.substr(0, end);
    host_ = authority.substr(authority.rfind('@') + 1);  // all of it without a user
    return target.substr(end);
  }
  return target;
}

bool Http1Parser::parse_request_line(std::string_view line) {
  const size_t first = line.find(' '), last = line.rfind(' ');
  not_http_ = line.find(" HTTP/") == line.npos;
  if (first == line.npos || first == last) return fail(400, "malformed request line"), false;
  const std::string_view method = line.substr(0, first), version = line.substr(last + 1);
  std::string_view target = line.substr(first + 1, last - first - 1);
  if (!http1::is_token(method)) return fail(400, "malformed method"), false;
  if (version != "HTTP/1.1" && version != "HTTP/1.0") {
    if (version.starts_with("HTTP/")) return fail(505, "unsupported protocol version"), false;
    return fail(400, "malformed protocol version"), false;
  }
  http11_ = version == "HTTP/1.1";
  if (target.empty() || target.find_first_of(" \t") != target.npos)
    return fail(400, "malformed request target"), false;
  request.method.assign(method);
  split_target(take_host(target), request);
  if (request.path.empty()) request.path = "/";
  return true;
}

bool Http1Parser::apply_length(std::string_view value, uint64_t& length, bool& has_length) {
  uint64_t given = 0;
  if (!http1::parse_length(value, given)) return fail(400, "bad Content-Length"), false;
  if (has_length && given != length) return fail(400, "conflicting Content-Length"), false;
  has_length = true;
  length = given;
  return true;
}

bool Http1Parser::apply_headers() {
  int hosts = 0;
  uint64_t length = 0;
  bool has_length = false, chunked = false;
  keep_alive = http11_;
  for (auto& [name, value] : request.headers) {
    if (name == "host") {
      ++hosts;
      if (!host_.empty()) value = host_;  // RFC 9112 3.2.2
    } else if (name == "content-length") {
      if (!apply_length(value, length, has_length)) return false;
    } else if (name == "transfer-encoding") {
      if (chunked || lower(value) != "chunked")
        return fail(501, "unsupported transfer encoding"), false;
      chunked = true;
    } else if (name == "connection") {
      if (lists(value, "close")) keep_alive = false;
      if (!http11_ && lists(value, "keep-alive")) keep_alive = true;
    } else if (name == "expect") {
      if (lower(value) != "100-continue") return fail(417, "unknown expectation"), false;
      expects_continue = http11_;
    }
  }
  if (hosts > 1 || (hosts == 0 && http11_)) return fail(400, "one Host header is required"), false;
  if (hosts == 0 && !host_.empty()) request.headers.emplace_back("host", host_);
  // Two statements about the length are how requests are smuggled.
  if (chunked && (has_length || !http11_)) return fail(400, "ambiguous body length"), false;
  if (chunked)
    body_.begin_chunks();
  else
    body_.begin_length(length);
  no_body_ = !chunked && length == 0;
  return true;
}

Http1Parser::Step Http1Parser::parse_head(std::string_view head) {
  size_t newline = head.find('\n');
  if (!parse_request_line(http1::cut_line(head, newline))) return Step::kError;
  head.remove_prefix(newline + 1);
  while ((newline = head.find('\n')) != head.npos) {
    const std::string_view line = http1::cut_line(head, newline);
    head.remove_prefix(newline + 1);
    if (line.empty()) break;
    const std::string_view wrong = http1::parse_field(line, request.headers);
    if (!wrong.empty()) return fail(400, std::string(wrong));
  }
  if (!apply_headers()) return Step::kError;
  has_head_ = true;
  return no_body_ ? Step::kRequest : Step::kHead;
}

Http1Parser::Step Http1Parser::next(std::string_view& in) {
  if (!has_head_) {
    bool too_long = false;
    const std::string_view head = http1::take_head(in, too_long);
    if (too_long) return fail(431, "headers too large");
    return head.empty() ? Step::kNeedMore : parse_head(head);
  }
  switch (body_.next(in, request.body, most_)) {
    case Http1Body::Step::kNeedMore:
      return Step::kNeedMore;
    case Http1Body::Step::kWhole:
      return Step::kRequest;
    case Http1Body::Step::kError:
      break;
  }
  return fail(body_.error_status(), body_.error_text());
}

}  // namespace keelson::transport
