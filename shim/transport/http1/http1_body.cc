#include "shim/transport/http1/http1_body.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "shim/transport/http1/http1_syntax.h"

namespace keelson::transport {
namespace {

constexpr size_t kMaxLine = 8 * 1024;  // of a chunk size or trailer

}  // namespace

void Http1Body::begin_length(uint64_t length) {
  *this = {};
  left_ = length;
  state_ = length > 0 ? State::kLength : State::kDone;
}

void Http1Body::begin_chunks() {
  *this = {};
  state_ = State::kChunkSize;
}

void Http1Body::begin_until_close() {
  *this = {};
  state_ = State::kOpen;
  left_ = UINT64_MAX;
}

Http1Body::Step Http1Body::fail(int status, const char* text) {
  error_status_ = status;
  error_text_ = text;
  return Step::kError;
}

Http1Body::Step Http1Body::next(std::string_view& in, std::string& out, uint64_t most) {
  for (std::string_view data;;) {
    const Step step = next_run(in, data, out.size(), most);
    out.append(data);
    if (step != Step::kNeedMore || data.empty()) return step;
  }
}

Http1Body::Step Http1Body::next_run(std::string_view& in, std::string_view& data, size_t held,
                                    uint64_t most) {
  data = {};
  if (state_ == State::kLength && left_ + held > most) return fail(413, "body too large");
  while (state_ != State::kDone) {
    if (state_ == State::kLength || state_ == State::kOpen || state_ == State::kChunk) {
      const auto n = static_cast<size_t>(std::min<uint64_t>(left_, in.size()));
      data = in.substr(0, n);
      in.remove_prefix(n);
      left_ -= n;
      if (left_ > 0) return Step::kNeedMore;
      state_ = state_ == State::kChunk ? State::kChunkEnd : State::kDone;
      return state_ == State::kDone ? Step::kWhole : Step::kNeedMore;
    }
    std::string_view line;
    if (!take_line(in, line)) return error_status_ != 0 ? Step::kError : Step::kNeedMore;
    if (!on_line(line, held, most)) return Step::kError;
  }
  return Step::kWhole;
}

bool Http1Body::take_line(std::string_view& in, std::string_view& line) {
  const size_t newline = in.substr(0, kMaxLine).find('\n');
  if (newline == in.npos) {
    if (in.size() >= kMaxLine) fail(400, "line too long");
    return false;
  }
  line = http1::cut_line(in, newline);
  in.remove_prefix(newline + 1);
  return true;
}

bool Http1Body::on_line(std::string_view line, size_t held, uint64_t most) {
  if (state_ == State::kChunkSize) return on_chunk_size(line, held, most);
  if (state_ == State::kChunkEnd) {
    if (!line.empty()) return fail(400, "malformed chunk"), false;
    state_ = State::kChunkSize;
    return true;
  }
  trailer_bytes_ += line.size();
  if (trailer_bytes_ > http1::kMaxHeadBytes) return fail(431, "trailers too large"), false;
  if (line.empty()) state_ = State::kDone;
  return true;
}

bool Http1Body::on_chunk_size(std::string_view line, size_t held, uint64_t most) {
  line = http1::trim(line.substr(0, line.find(';')));
  if (line.empty() || line.size() > 15) return fail(400, "bad chunk size"), false;
  left_ = 0;
  for (char c : line) {
    if (!std::isxdigit(static_cast<unsigned char>(c))) return fail(400, "bad chunk size"), false;
    left_ = left_ * 16 + static_cast<uint64_t>(c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10);
  }
  if (left_ + held > most) return fail(413, "body too large"), false;
  state_ = left_ == 0 ? State::kTrailers : State::kChunk;
  return true;
}

bool write_http1_body(HttpStream& stream, bool chunked, Gather& out) {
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

}  // namespace keelson::transport
