#include "shim/transport/http2/h2_writer.h"

#include <algorithm>
#include <utility>

namespace keelson::transport {
namespace {

using namespace std::string_view_literals;

// HPACK (RFC 7541, 6 and appendix A).
constexpr char kIndexed = '\x80', kWithIndexing = '\x40', kStatusName = '\x08';
constexpr uint8_t kFirstDynamic = 62;
constexpr uint32_t kUsualTable = 4096;
constexpr auto kStatus200 = "\x88"sv, kEmptyTable = "\x20"sv;
constexpr auto kContentType =
    "\x5f\x10"
    "application/grpc"sv;  // name 31, with indexing
constexpr auto kPlainContentType =
    "\x0f\x10\x10"
    "application/grpc"sv;
constexpr auto kStatusOk =
    "\x0bgrpc-status\x01"
    "0"sv;

void append_string(std::string& out, std::string_view text) {
  if (text.size() < 127) {
    out.push_back(static_cast<char>(text.size()));
  } else {
    out.push_back(127);
    size_t rest = text.size() - 127;
    for (; rest >= 128; rest >>= 7) out.push_back(static_cast<char>(rest | 128));
    out.push_back(static_cast<char>(rest));
  }
  out.append(text);
}

void append_field(std::string& out, const HeaderField& field) {
  if (field.name == ":status") {
    if (field.value == "200") return void(out.append(kStatus200));
    out.push_back(kStatusName);
  } else {
    out.push_back(0);
    append_string(out, field.name);
  }
  append_string(out, field.value);
}

}  // namespace

void H2Writer::control(h2::FrameHead head, std::string_view payload) {
  char bytes[h2::kHeadBytes];
  head.length = static_cast<uint32_t>(payload.size());
  h2::write_head(bytes, head);
  waiting_.append(bytes, sizeof bytes).append(payload);
}

void H2Writer::control(uint8_t type, int32_t id, uint32_t value) {
  char payload[4];
  base::store_be32(payload, value);
  control({0, type, 0, id}, {payload, sizeof payload});
}

void H2Writer::begin(Gather& gather) {
  gather_ = &gather;
  streams_wrote_ = false;
  append_waiting();
}

bool H2Writer::end() {
  append_waiting();
  gather_ = nullptr;
  return streams_wrote_;
}

void H2Writer::append_waiting() {
  if (waiting_.empty()) return;
  gather_->append(waiting_.data(), waiting_.size());
  std::string().swap(waiting_);  // an idle connection holds no buffers
}

void H2Writer::stream_head(uint8_t type, uint8_t flags, int32_t id, size_t length) {
  char bytes[h2::kHeadBytes];
  streams_wrote_ = true;
  h2::write_head(bytes, {static_cast<uint32_t>(length), type, flags, id});
  gather_->append(bytes, sizeof bytes);
}

void H2Writer::limit_table(uint32_t bytes) {
  if (bytes >= kUsualTable || !use_table_) return;
  use_table_ = false;
  tell_table_ = true;
}

// A header block starts by telling that the table is empty, once, if the peer has asked for that.
void H2Writer::begin_block() {
  block_.assign(std::exchange(tell_table_, false) ? kEmptyTable : ""sv);
}

void H2Writer::write_block(int32_t id, bool end_stream) {
  std::string_view rest = block_;
  uint8_t type = h2::kHeaders, flags = end_stream ? h2::kEndStream : 0;
  do {
    const std::string_view part = rest.substr(0, h2::kPayloadBytes);
    rest.remove_prefix(part.size());
    stream_head(type, rest.empty() ? flags | h2::kEndHeaders : flags, id, part.size());
    gather_->append(part.data(), part.size());
    type = h2::kContinuation;
    flags = 0;
  } while (!rest.empty());
}

void H2Writer::grpc_head(int32_t id) {
  if (content_type_ != 0 && use_table_) [[likely]] {
    const char fields[] = {kStatus200[0], static_cast<char>(kIndexed | content_type_)};
    stream_head(h2::kHeaders, h2::kEndHeaders, id, sizeof fields);
    return gather_->append(fields, sizeof fields);
  }
  begin_block();
  block_.append(kStatus200).append(use_table_ ? kContentType : kPlainContentType);
  if (use_table_) {
    content_type_ = kFirstDynamic;
    if (ok_ != 0) ++ok_;
  }
  write_block(id, false);
}

void H2Writer::grpc_ok(int32_t id) {
  if (ok_ != 0 && use_table_) [[likely]] {
    const char field = static_cast<char>(kIndexed | ok_);
    stream_head(h2::kHeaders, h2::kEndHeaders | h2::kEndStream, id, 1);
    return gather_->append(&field, 1);
  }
  begin_block();
  block_.push_back(use_table_ ? kWithIndexing : '\0');
  block_.append(kStatusOk);
  if (use_table_) {
    ok_ = kFirstDynamic;
    if (content_type_ != 0) ++content_type_;
  }
  write_block(id, true);
}

void H2Writer::headers(int32_t id, std::span<const HeaderField> fields, bool end_stream) {
  begin_block();
  for (const HeaderField& field : fields) append_field(block_, field);
  write_block(id, end_stream);
}

size_t H2Writer::data(H2Stream& stream, size_t length, bool end_stream) {
  const int64_t window = std::min(window_, stream.send_window);
  if (window <= 0) return 0;
  const size_t n = std::min({length, static_cast<size_t>(window), h2::kPayloadBytes});
  window_ -= static_cast<int64_t>(n);
  stream.send_window -= static_cast<int64_t>(n);
  stream_head(h2::kData, end_stream && n == length ? h2::kEndStream : 0, stream.id, n);
  return n;
}

}  // namespace keelson::transport
