#include "shim/transport/http2/hpack_decoder.h"

#include "shim/transport/http2/huffman.h"

namespace keelson::transport {
namespace {

// Appendix A. The order is the index, from 1 on.
constexpr std::array<HpackDecoder::Field, 61> kStatic = {{
    {":authority", ""},
    {":method", "GET"},
    {":method", "POST"},
    {":path", "/"},
    {":path", "/index.html"},
    {":scheme", "http"},
    {":scheme", "https"},
    {":status", "200"},
    {":status", "204"},
    {":status", "206"},
    {":status", "304"},
    {":status", "400"},
    {":status", "404"},
    {":status", "500"},
    {"accept-charset", ""},
    {"accept-encoding", "gzip, deflate"},
    {"accept-language", ""},
    {"accept-ranges", ""},
    {"accept", ""},
    {"access-control-allow-origin", ""},
    {"age", ""},
    {"allow", ""},
    {"authorization", ""},
    {"cache-control", ""},
    {"content-disposition", ""},
    {"content-encoding", ""},
    {"content-language", ""},
    {"content-length", ""},
    {"content-location", ""},
    {"content-range", ""},
    {"content-type", ""},
    {"cookie", ""},
    {"date", ""},
    {"etag", ""},
    {"expect", ""},
    {"expires", ""},
    {"from", ""},
    {"host", ""},
    {"if-match", ""},
    {"if-modified-since", ""},
    {"if-none-match", ""},
    {"if-range", ""},
    {"if-unmodified-since", ""},
    {"last-modified", ""},
    {"link", ""},
    {"location", ""},
    {"max-forwards", ""},
    {"proxy-authenticate", ""},
    {"proxy-authorization", ""},
    {"range", ""},
    {"referer", ""},
    {"refresh", ""},
    {"retry-after", ""},
    {"server", ""},
    {"set-cookie", ""},
    {"strict-transport-security", ""},
    {"transfer-encoding", ""},
    {"user-agent", ""},
    {"vary", ""},
    {"via", ""},
    {"www-authenticate", ""},
}};

// What text_ may grow to before it is moved together; twice the table.
constexpr size_t kMostText = 2 * HpackDecoder::kTableBytes;
constexpr uint32_t kMostInteger = 1 << 24;

// An integer whose first byte has `prefix` bits of it (5.1).
bool take_integer(std::string_view& in, int prefix, uint32_t& out) {
  const uint32_t most = (1u << prefix) - 1;
  if (in.empty()) return false;
  out = static_cast<uint8_t>(in[0]) & most;
  in.remove_prefix(1);
  if (out < most) return true;
  for (int shift = 0; shift <= 21 && !in.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(in[0]);
    in.remove_prefix(1);
    out += uint32_t{byte & 0x7fu} << shift;
    if ((byte & 0x80) == 0) return out < kMostInteger;
  }
  return false;
}

// A string (5.2): as it stands, or decoded into `buffer`.
bool take_string(std::string_view& in, std::string& buffer, std::string_view& out) {
  const bool coded = !in.empty() && (in[0] & 0x80) != 0;
  uint32_t size = 0;
  if (!take_integer(in, 7, size) || size > in.size()) return false;
  out = in.substr(0, size);
  in.remove_prefix(size);
  if (!coded) return true;
  if (!huffman_decode(out, buffer)) return false;
  out = buffer;
  return true;
}

}  // namespace

bool HpackDecoder::resize(std::string_view& block) {
  uint32_t size = 0;
  if (!take_integer(block, 5, size) || size > kTableBytes) return false;
  limit_ = size;
  evict(0);
  return true;
}

bool HpackDecoder::look_up(uint32_t index, Field& field) const {
  if (index == 0) return false;
  if (index <= kStatic.size()) {
    field = kStatic[index - 1];
    return true;
  }
  const uint32_t age = index - static_cast<uint32_t>(kStatic.size()) - 1;
  if (age >= count_) return false;
  const Entry& found = entry(age);
  const std::string_view text(text_.data() + found.at, size_t{found.name} + found.value);
  field = {text.substr(0, found.name), text.substr(found.name)};
  return true;
}

bool HpackDecoder::read(std::string_view& block, Field& field) {
  const auto first = static_cast<uint8_t>(block[0]);
  uint32_t index = 0;
  if ((first & 0x80) != 0) return take_integer(block, 7, index) && look_up(index, field);
  const bool indexed = (first & 0x40) != 0;
  if (!indexed && (first & 0x20) != 0) return false;  // a change of size in the middle
  if (!take_integer(block, indexed ? 6 : 4, index)) return false;
  if (index != 0 ? !look_up(index, field) : !take_string(block, name_, field.name)) return false;
  if (!take_string(block, value_, field.value)) return false;
  if (!indexed) return true;
  if (index > kStatic.size()) field.name = name_.assign(field.name);  // its entry may go
  insert(field);
  return true;
}

// Drops the oldest entries until there is room for `bytes` more.
void HpackDecoder::evict(size_t bytes) {
  while (count_ > 0 && used_ + bytes > limit_) {
    const Entry& oldest = entry(--count_);
    used_ -= kEntryCost + oldest.name + oldest.value;
  }
}

// REQUIRES: the field does not lie in text_.
void HpackDecoder::insert(const Field& field) {
  const size_t size = field.name.size() + field.value.size();
  evict(kEntryCost + size);
  if (kEntryCost + size > limit_) return;  // larger than the table, which is empty now (4.4)
  if (text_.size() + size > kMostText) compact();
  ++newest_;
  ++count_;
  used_ += kEntryCost + size;
  entry(0) = {static_cast<uint32_t>(text_.size()), static_cast<uint16_t>(field.name.size()),
              static_cast<uint16_t>(field.value.size())};
  text_.append(field.name).append(field.value);
}

// A peer that sent long strings once does not hold their room for ever.
void HpackDecoder::forget_buffers() {
  name_ = {};
  value_ = {};
}

void HpackDecoder::compact() {
  const size_t waste = count_ == 0 ? text_.size() : entry(count_ - 1).at;
  text_.erase(0, waste);
  for (uint32_t age = 0; age < count_; ++age) entry(age).at -= static_cast<uint32_t>(waste);
}

}  // namespace keelson::transport
