// One version of one key: an immutable, reference-counted allocation that serves every reader.
//
// `frame()` is tag 0x12, a varint length and the encoded mvccpb.KeyValue, fields in number order
// and zero fields left out: byte for byte etcd's database row behind a ready protobuf field 2. The
// same bytes serve Range (field 2), Event.kv (field 2), prev_kv (tag 0x1a in front of
// `field_body()`), the database file and HashKV, so nothing is encoded twice.
//
// A tombstone's KeyValue holds key and mod_revision, which is what a delete event carries; its
// database row is key only (`row()`).
//
// An evicted record has the value's size and checksum instead of its bytes, which are on disk
// (backends/contract/value_store.h). Asking it for bytes that include the value fails a check.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>
#include <utility>

#include "api/base/check.h"
#include "api/base/ids.h"

namespace keelson::model {

// What a version is made of; key and value together below 2 GiB.
struct RecordFields {
  std::string_view key, value;
  Revision create = 0, mod = 0;
  int64_t version = 0;
  LeaseId lease = 0;
};

class Record {
 public:
  // Makes a record with one reference.
  static Record* make(const RecordFields& fields);
  static Record* make_evicted(const RecordFields& fields);  // REQUIRES: a value
  static Record* make_tombstone(std::string_view key, Revision mod);

  // The row that `etcdutl snapshot restore --bump-revision` adds: no key, an empty value, only a
  // revision. It is not a tombstone and belongs to no key.
  static Record* make_marker(Revision mod);

  // New records with one reference, this one's sub revision and no previous version.
  Record* copy() const;
  Record* evicted_copy() const;                      // REQUIRES: a value, not evicted()
  Record* with_value(std::string_view value) const;  // REQUIRES: evicted(), value_size() bytes

  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;

  Revision mod() const { return mod_; }
  Revision create() const { return create_; }  // 0 for a tombstone
  int64_t version() const;                     // 0 for a tombstone
  LeaseId lease() const { return value_offset_ + value_size_ == size_ ? 0 : parse_lease(); }
  bool tombstone() const { return tombstone_; }
  std::string_view key() const;
  bool evicted() const { return evicted_; }
  size_t value_size() const { return value_size_; }
  std::string_view value() const { return {whole() + value_offset_, value_size_}; }
  uint32_t value_crc() const;  // CRC-32C. REQUIRES: evicted()

  // 0x12 varint(length) KeyValue.
  std::string_view frame() const { return {whole(), size_}; }
  size_t frame_size() const { return size_; }
  // varint(length) KeyValue: put another tag in front.
  std::string_view field_body() const { return {whole() + 1, size_ - 1u}; }
  // The KeyValue alone.
  std::string_view key_value() const { return {whole() + body_offset_, size_ - body_offset_}; }
  // etcd's database row value: key_value(), or only the key field for a tombstone.
  std::string_view row() const { return tombstone_ ? key_field() : key_value(); }
  size_t row_size() const { return tombstone_ ? key_field().size() : size_ - body_offset_; }
  // The KeyValue without value and lease: the head of the same bytes. With the lease field behind
  // it, it answers a Range with keys_only.
  std::string_view head() const { return {bytes() + body_offset_, head_end() - body_offset_}; }
  // head() and the value's tag and length. The value and lease_field() complete the KeyValue.
  std::string_view before_value() const {
    return {bytes() + body_offset_, value_offset_ - body_offset_};
  }
  // The encoded lease field, empty without a lease.
  std::string_view lease_field() const {
    return {bytes() + value_offset_ + (evicted_ ? kCrcBytes : value_size_),
            size_ - value_offset_ - value_size_};
  }
  // The size of this allocation, and of its evicted_copy(), without the allocator's size classes.
  size_t memory_size() const { return evicted_ ? evicted_size() : sizeof(Record) + size_; }
  size_t evicted_size() const { return sizeof(Record) + size_ - value_size_ + kCrcBytes; }
  // Approximate bytes of this allocation, without the allocator's size classes.
  size_t footprint() const { return (memory_size() + 8 + 15) & ~size_t{15}; }

  // A reader marks the record, and eviction spares a marked one once.
  void mark_used() const {
    if (!used_.load(std::memory_order_relaxed)) used_.store(true, std::memory_order_relaxed);
  }
  bool take_used() { return used_.exchange(false, std::memory_order_relaxed); }

  // The version before this one, or null; owned by the engine's version chain and only meaningful
  // to it (guarded by its epochs).
  Record* previous() const { return previous_.load(std::memory_order_acquire); }
  void set_previous(Record* record) { previous_.store(record, std::memory_order_release); }
  // The position among the changes of revision mod(); set by the engine before it shares the
  // record.
  uint32_t sub() const { return sub_; }
  void set_sub(uint32_t sub) { sub_ = sub; }

  void ref() { refs_.fetch_add(1, std::memory_order_relaxed); }
  void unref() {
    if (refs_.fetch_sub(1, std::memory_order_acq_rel) == 1) destroy(this);
  }

 private:
  static constexpr uint32_t kCrcBytes = 4;  // in place of an evicted value

  Record() = default;
  ~Record() = default;
  static void destroy(Record* record);
  static Record* allocate(size_t memory_size);
  static Record* build(const RecordFields& fields, bool evicted);
  Record* copy_with(std::string_view value_or_crc, bool evicted) const;
  const char* whole() const {
    KEELSON_CHECK(!evicted_, "an evicted value is loaded before it is used");
    return bytes();
  }
  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  size_t head_end() const { return value_offset_ - value_head_; }
  std::string_view key_field() const;
  LeaseId parse_lease() const;

  // Kept at 48 bytes (there is one per key version); what is rarely asked is read from the bytes.
  std::atomic<uint32_t> refs_{1};
  uint32_t size_ = 0;  // of frame(), also if evicted
  Revision mod_ = 0;
  std::atomic<Record*> previous_{nullptr};
  Revision create_ = 0;
  uint32_t value_size_ = 0;
  uint32_t value_offset_ = 0;
  uint32_t sub_ = 0;
  uint8_t body_offset_ = 0;       // of the KeyValue
  uint8_t version_size_ : 4 = 0;  // bytes of the version's varint, which ends the head
  uint8_t value_head_ : 4 = 0;    // bytes of the value's tag and length
  bool tombstone_ : 1 = false;
  bool evicted_ : 1 = false;
  mutable std::atomic<bool> used_{false};
};
static_assert(sizeof(Record) == 48);

// A counted reference. Copying is thread-safe; one RecordRef is not shared between threads.
class RecordRef {
 public:
  RecordRef() = default;
  // Takes over one reference.
  static RecordRef adopt(Record* record) {
    RecordRef r;
    r.record_ = record;
    return r;
  }
  // Adds one; null is allowed.
  static RecordRef share(Record* record) {
    if (record) record->ref();
    return adopt(record);
  }
  RecordRef(const RecordRef& other) : record_(other.record_) {
    if (record_) record_->ref();
  }
  RecordRef(RecordRef&& other) noexcept : record_(std::exchange(other.record_, nullptr)) {}
  RecordRef& operator=(RecordRef other) noexcept {
    std::swap(record_, other.record_);
    return *this;
  }
  ~RecordRef() {
    if (record_) record_->unref();
  }
  explicit operator bool() const { return record_ != nullptr; }
  Record* get() const { return record_; }
  const Record* operator->() const { return record_; }
  const Record& operator*() const { return *record_; }
  Record* release() { return std::exchange(record_, nullptr); }

 private:
  Record* record_ = nullptr;
};

}  // namespace keelson::model
