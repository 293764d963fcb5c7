#include "shim/transport/http1/http1_parser.h"

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/text.h"
#include "shim/transport/http/http_exchange.h"

namespace keelson::transport {
namespace {

namespace beast = boost::beast;

constexpr size_t kMaxHeadBytes = 64 * 1024;  // also of all trailers together
constexpr size_t kMaxChunkLine = 8 * 1024;   // a chunk's size, or a trailer
constexpr int kMostInterim = 5;              // as Go's client takes
constexpr int kNotHttp = 0;                  // instead of a status

// Leaves the path and query of a target that may be a whole URL, as proxies are asked.
std::string_view take_host(std::string_view& target) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!base::equal_ignoring_case(target.substr(0, scheme.size()), scheme)) continue;
    target.remove_prefix(scheme.size());
    const std::string_view authority = target.substr(0, target.find_first_of("/?"));
    target.remove_prefix(authority.size());
    return authority.substr(authority.rfind('@') + 1);  // all of it without a user
  }
  return "";
}

}  // namespace

// One message. Beast refuses some forms that Go's net/http takes, and does not bound the lines
// between chunks. So it gets only whole lines, in a normal form. The body's bytes are not copied.
template <bool kIsRequest>
class Http1Message final : public beast::http::basic_parser<kIsRequest> {
 public:
  Http1Message() {
    this->header_limit(UINT32_MAX);
    this->body_limit(UINT64_MAX);  // Boost 1.74 takes boost::none for a limit below 0
  }

  // `data` becomes the part of the body that this call has read.
  Http1Step next(std::string_view& in, std::string_view& data) {
    data = {};
    if (!this->is_header_done()) return read_head(in);
    while (!this->is_done() && part_ != Part::kData) {
      const Http1Step step = read_chunk_line(in);
      if (step != Http1Step::kData) return step;
    }
    if (this->is_done()) return Http1Step::kWhole;
    if (in.empty()) return Http1Step::kNeedMore;
    beast::error_code failure;
    data = in.substr(0, put_text(in, failure));
    KEELSON_CHECK(!failure, "a body may have any bytes");
    in.remove_prefix(data.size());
    return this->is_done() ? Http1Step::kWhole : Http1Step::kData;
  }

  std::string method, target;  // of a request
  int status = 0;              // of an answer
  bool http11 = true;
  bool persistent = true;  // Beast's keep_alive() would also obey Proxy-Connection, unlike Go
  Metadata headers;
  uint64_t announced = 0;  // bytes of the body or the chunk that are still to come
  Http1Error error;

 private:
  enum class Part { kData, kChunkSize, kChunkEnd, kTrailers };
  using Text = beast::string_view;
  using Code = beast::error_code;

  Http1Step fail(int answer, std::string text) {
    error = {answer, std::move(text)};
    return Http1Step::kError;
  }

  size_t put_text(std::string_view text, Code& failure) {
    return this->put(boost::asio::const_buffer(text.data(), text.size()), failure);
  }

  Http1Step read_head(std::string_view& in) {
    while (in.starts_with("\r\n")) in.remove_prefix(2);  // RFC 9112 2.2
    const size_t end_of_fields = std::min(in.find("\n\r\n"), in.find("\n\n"));
    if (std::min(end_of_fields, in.size()) > kMaxHeadBytes) return fail(431, "headers too large");
    if (end_of_fields == in.npos) return Http1Step::kNeedMore;
    const size_t size = in.find('\n', end_of_fields + 1) + 1;
    // Beast needs a CR before each LF, and a space after a status that has no reason.
    std::string head = absl::StrReplaceAll({in.data(), size}, {{"\r\n", "\r\n"}, {"\n", "\r\n"}});
    in.remove_prefix(size);
    if (!kIsRequest) head.insert(head.find('\r'), " ");

    Code failure;
    put_text(head, failure);
    if (failure) return refuse_head(failure, base::cut(head, '\n').first);
    const bool folded = head.find("\n ") != head.npos || head.find("\n\t") != head.npos;
    if (folded) return fail(400, "folded header");
    persistent = http11;
    for (const auto& [name, value] : headers) {
      if (name == "connection") {
        beast::http::token_list options(value);
        if (options.exists("close")) persistent = false;
        if (!http11 && options.exists("keep-alive")) persistent = true;
      }
      // Beast takes lists in both, and a request in an unknown coding for one without a body.
      if (name == "transfer-encoding" && !base::equal_ignoring_case(value, "chunked"))
        return fail(501, "unsupported transfer encoding");
      if (name == "content-length" && value.find(',') != value.npos)
        return fail(400, "bad Content-Length");
    }
    part_ = this->chunked() ? Part::kChunkSize : Part::kData;
    announced = this->content_length().value_or(0);
    return Http1Step::kHead;
  }

  Http1Step refuse_head(const Code& failure, std::string_view first_line) {
    if (kIsRequest && first_line.find(" HTTP/") == first_line.npos) return fail(kNotHttp, "noise");
    const bool has_three_words = std::ranges::count(first_line, ' ') == 2;
    if (failure == beast::http::error::bad_version && has_three_words)
      return fail(505, "unsupported protocol version");
    if (failure == beast::http::error::bad_transfer_encoding && this->chunked())
      return fail(501, "unsupported transfer encoding");  // a second one
    return fail(400, failure.message());
  }

  // Reads a line before or after a chunk. kData: there may be more to read.
  Http1Step read_chunk_line(std::string_view& in) {
    const size_t newline = in.substr(0, kMaxChunkLine).find('\n');
    if (newline == in.npos)
      return in.size() < kMaxChunkLine ? Http1Step::kNeedMore : fail(400, "line too long");
    const auto [line, after_return] = base::cut(in.substr(0, newline + 1), '\r');
    in.remove_prefix(newline + 1);
    // A proxy may see another end of the line in a bare CR or LF.
    if (after_return != "\n") return fail(400, "malformed chunk");

    // Extensions have no meaning here, and some senders pad the size.
    const bool is_size = part_ == Part::kChunkSize;
    lines_.append(is_size ? base::trim(base::cut(line, ';').first, " \t") : line).append("\r\n");
    if (part_ == Part::kChunkEnd) {
      part_ = Part::kChunkSize;
      return line.empty() ? Http1Step::kData : fail(400, "malformed chunk");
    }
    if (lines_.size() > kMaxHeadBytes) return fail(431, "trailers too large");
    Code failure;
    lines_.erase(0, put_text(lines_, failure));
    if (failure == beast::http::error::need_more) {
      part_ = Part::kTrailers;  // Beast takes the last chunk only together with them
    } else if (failure) {
      return fail(failure == beast::http::error::body_limit ? 413 : 400, failure.message());
    }
    return Http1Step::kData;
  }

  void on_request_impl(beast::http::verb, Text name, Text path, int version, Code&) override {
    method.assign(name.data(), name.size());
    target.assign(path.data(), path.size());
    http11 = version == 11;
  }
  void on_response_impl(int code, Text, int version, Code&) override {
    status = code;
    http11 = version == 11;
  }
  void on_field_impl(beast::http::field, Text name, Text value, Code&) override {
    if (this->is_header_done()) return;  // a trailer
    headers.emplace_back(absl::AsciiStrToLower({name.data(), name.size()}),
                         std::string(value.data(), value.size()));
  }
  void on_chunk_header_impl(uint64_t size, Text, Code&) override {
    announced = size;
    part_ = Part::kData;
  }
  size_t on_chunk_body_impl(uint64_t left, Text piece, Code&) override {
    announced = left - piece.size();
    if (announced == 0) part_ = Part::kChunkEnd;
    return piece.size();
  }
  size_t on_body_impl(Text piece, Code&) override {
    if (!this->need_eof()) announced -= piece.size();
    return piece.size();
  }
  void on_header_impl(Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_finish_impl(Code&) override {}

  Part part_ = Part::kData;  // of the body, that comes next
  std::string lines_;        // between chunks, that Beast has not taken yet
};

Http1Parser::Http1Parser(size_t max_body) : max_body_(max_body) {
  reset();
}

Http1Parser::~Http1Parser() = default;

void Http1Parser::reset() {
  request = {};
  keep_alive = true;
  expects_continue = false;
  most_ = max_body_;
  message_ = std::make_unique<Http1Message<true>>();
}

bool Http1Parser::http11() const {
  return message_->http11;
}

bool Http1Parser::at_start() const {
  return !message_->is_header_done();
}

bool Http1Parser::not_http() const {
  return error_.status == kNotHttp;
}

Http1Step Http1Parser::fail(Http1Error error) {
  error_ = std::move(error);
  keep_alive = false;
  return Http1Step::kError;
}

Http1Step Http1Parser::on_head() {
  request.method = std::move(message_->method);
  request.headers = std::move(message_->headers);
  std::string_view target = message_->target;
  const std::string_view target_host = take_host(target);
  split_target(target, request);
  if (request.path.empty()) request.path = "/";
  keep_alive = message_->persistent;

  int hosts = 0;
  for (auto& [name, value] : request.headers) {
    if (name == "host") {
      ++hosts;
      if (!target_host.empty()) value = target_host;  // RFC 9112 3.2.2
    } else if (name == "expect") {
      if (!base::equal_ignoring_case(value, "100-continue"))
        return fail({417, "unknown expectation"});
      expects_continue = http11();
    }
  }
  if (hosts > 1 || (hosts == 0 && http11())) return fail({400, "one Host header is required"});
  if (hosts == 0 && !target_host.empty()) request.headers.emplace_back("host", target_host);
  // HTTP/1.0 has no chunks, so a proxy would take them for the next request.
  if (message_->chunked() && !http11()) return fail({400, "ambiguous body length"});
  return message_->is_done() ? Http1Step::kWhole : Http1Step::kHead;
}

Http1Step Http1Parser::next(std::string_view& in) {
  Http1Step step = Http1Step::kData;
  while (step == Http1Step::kData) {
    std::string_view data;
    step = message_->next(in, data);
    if (step == Http1Step::kError) return fail(message_->error);
    if (step == Http1Step::kHead) return on_head();
    const uint64_t received = request.body.size() + data.size();
    const bool too_large = received > most_ || message_->announced > most_ - received;
    if (too_large) return fail({413, "body too large"});
    request.body.append(data);
  }
  return step;
}

Http1Answer::Http1Answer() = default;
Http1Answer::~Http1Answer() = default;

void Http1Answer::begin(const HttpRequest& request) {
  to_head_ = request.method == "HEAD";
  interim_ = 0;
  begin_message();
}

void Http1Answer::begin_message() {
  message_ = std::make_unique<Http1Message<false>>();
  message_->skip(to_head_);
}

bool Http1Answer::ends_with_connection() const {
  return message_->need_eof();
}

bool Http1Answer::keep_alive() const {
  return message_->persistent && !message_->need_eof();
}

Http1Step Http1Answer::fail(const std::string& what) {
  error_ = "malformed HTTP response: " + what;
  return Http1Step::kError;
}

Http1Step Http1Answer::next(std::string_view& in) {
  Http1Step step = message_->next(in, data);
  while (step == Http1Step::kHead && message_->status < 200) {
    // Nobody asked for another protocol (101).
    const bool is_interim = message_->status >= 100 && message_->status != 101;
    if (!is_interim || ++interim_ > kMostInterim)
      return fail("unexpected status " + std::to_string(message_->status));
    begin_message();
    step = message_->next(in, data);
  }
  if (step == Http1Step::kError) return fail(message_->error.text);
  if (step == Http1Step::kHead) {
    response.status = message_->status;
    response.headers = std::move(message_->headers);
  }
  return step;
}

}  // namespace keelson::transport
