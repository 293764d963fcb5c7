#include "api/model/record.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/wire.h"

namespace keelson::model {

namespace wire = base::wire;

namespace {
constexpr char kKeyTag = 0x0a, kCreateTag = 0x10, kModTag = 0x18, kVersionTag = 0x20,
               kValueTag = 0x2a, kLeaseTag = 0x30, kFrameTag = 0x12;

char* put_int(char* out, char tag, int64_t v) {
  if (v == 0) return out;
  *out++ = tag;
  return wire::put_varint(out, static_cast<uint64_t>(v));
}

size_t int_size(int64_t v) {
  return v == 0 ? 0 : 1 + wire::varint_size(static_cast<uint64_t>(v));
}

// The length prefix of a bytes field with a one-byte tag.
size_t bytes_head(size_t length) {
  return length == 0 ? 0 : 1 + wire::varint_size(length);
}
}  // namespace

Record* Record::allocate(size_t memory_size) {
  void* memory = std::malloc(memory_size);
  KEELSON_CHECK(memory != nullptr, "out of memory for a record");
  return new (memory) Record();
}

void Record::destroy(Record* record) {
  record->~Record();
  std::free(record);
}

Record* Record::make(const RecordFields& fields) {
  return build(fields, false);
}

Record* Record::make_evicted(const RecordFields& fields) {
  KEELSON_CHECK(!fields.value.empty(), "only a value can be evicted");
  return build(fields, true);
}

Record* Record::build(const RecordFields& fields, bool evicted) {
  const auto& [key, value, create, mod, version, lease] = fields;
  KEELSON_CHECK(key.size() + value.size() < (1u << 31), "record over 2 GiB");
  size_t value_head = bytes_head(value.size());
  size_t body = bytes_head(key.size()) + key.size() + int_size(create) + int_size(mod) +
                int_size(version) + value_head + value.size() + int_size(lease);
  size_t prefix = 1 + wire::varint_size(body);
  const size_t kept = prefix + body - value.size() + (evicted ? kCrcBytes : value.size());
  Record* record = allocate(sizeof(Record) + kept);
  record->size_ = static_cast<uint32_t>(prefix + body);
  record->evicted_ = evicted;
  record->mod_ = mod;
  record->create_ = create;
  record->version_size_ =
      (version == 0 ? 0 : wire::varint_size(static_cast<uint64_t>(version))) & 0xf;
  record->value_head_ = value_head & 0xf;
  record->tombstone_ = version == 0;
  char* begin = record->bytes();
  char* out = begin;
  *out++ = kFrameTag;
  out = wire::put_varint(out, body);
  record->body_offset_ = static_cast<uint8_t>(out - begin);
  if (!key.empty()) {
    *out++ = kKeyTag;
    out = wire::put_varint(out, key.size());
    std::memcpy(out, key.data(), key.size());
    out += key.size();
  }
  out = put_int(out, kCreateTag, create);
  out = put_int(out, kModTag, mod);
  out = put_int(out, kVersionTag, version);
  if (!value.empty()) {
    *out++ = kValueTag;
    out = wire::put_varint(out, value.size());
  }
  record->value_offset_ = static_cast<uint32_t>(out - begin);
  record->value_size_ = static_cast<uint32_t>(value.size());
  if (evicted) {
    base::store_le32(out, base::crc32c(0, value));
    out += kCrcBytes;
  } else {
    out = std::copy(value.begin(), value.end(), out);
  }
  out = put_int(out, kLeaseTag, lease);
  KEELSON_CHECK(out == begin + kept, "record size mismatch");
  return record;
}

Record* Record::copy_with(std::string_view value_or_crc, bool evicted) const {
  const std::string_view lease = lease_field();
  Record* record = allocate(sizeof(Record) + value_offset_ + value_or_crc.size() + lease.size());
  record->size_ = size_;
  record->mod_ = mod_;
  record->create_ = create_;
  record->value_size_ = value_size_;
  record->value_offset_ = value_offset_;
  record->sub_ = sub_;
  record->body_offset_ = body_offset_;
  record->version_size_ = version_size_;
  record->value_head_ = value_head_;
  record->tombstone_ = tombstone_;
  record->evicted_ = evicted;
  char* out = std::copy_n(bytes(), value_offset_, record->bytes());
  out = std::copy(value_or_crc.begin(), value_or_crc.end(), out);
  std::copy(lease.begin(), lease.end(), out);
  return record;
}

Record* Record::copy() const {
  Record* record =
      copy_with({bytes() + value_offset_, evicted_ ? kCrcBytes : value_size_}, evicted_);
  if (used_.load(std::memory_order_relaxed)) record->mark_used();
  return record;
}

Record* Record::evicted_copy() const {
  KEELSON_CHECK(value_size_ > 0, "only a value can be evicted");
  char crc[kCrcBytes];
  base::store_le32(crc, base::crc32c(0, value()));
  return copy_with({crc, kCrcBytes}, true);
}

Record* Record::with_value(std::string_view value) const {
  KEELSON_CHECK(evicted_ && value.size() == value_size_, "the value is the evicted one");
  return copy_with(value, false);
}

uint32_t Record::value_crc() const {
  KEELSON_CHECK(evicted_, "only an evicted record has a checksum");
  return base::load_le32(bytes() + value_offset_);
}

Record* Record::make_tombstone(std::string_view key, Revision mod) {
  return make({key, {}, 0, mod, 0, 0});
}

Record* Record::make_marker(Revision mod) {
  Record* record = make(RecordFields{});
  record->mod_ = mod;
  record->tombstone_ = false;
  return record;
}

std::string_view Record::key() const {
  const char* at = bytes() + body_offset_;
  if (body_offset_ == size_ || *at != kKeyTag) return {};
  size_t length = 0;
  int shift = 0;
  do {
    length |= static_cast<size_t>(*++at & 0x7f) << shift;
    shift += 7;
  } while (*at & 0x80);
  return {at + 1, length};
}

std::string_view Record::key_field() const {
  std::string_view k = key();
  const char* begin = bytes() + body_offset_;
  return {begin, k.empty() ? 0 : static_cast<size_t>(k.data() + k.size() - begin)};
}

int64_t Record::version() const {
  const char* at = bytes() + head_end() - version_size_;
  uint64_t v = 0;
  for (int i = 0; i < version_size_; ++i) v |= static_cast<uint64_t>(at[i] & 0x7f) << (7 * i);
  return static_cast<int64_t>(v);
}

LeaseId Record::parse_lease() const {
  wire::Reader reader(lease_field());
  return reader.next() ? reader.integer() : 0;
}

}  // namespace keelson::model
