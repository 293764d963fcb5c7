// Header blocks to fields: HPACK (RFC 7541), the half that reads.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::transport {

// The decoder of one connection. Blocks must be given whole and in the order of their coming, those
// of refused streams too: each may change the table for the next.
class HpackDecoder {
 public:
  // Bytes of the dynamic table: HTTP/2's default, which we do not change.
  static constexpr size_t kTableBytes = 4096;

  struct Field {
    std::string_view name, value;  // until the next field is read
  };
  // Calls `take(name, value)` for each field. False: the block breaks HPACK's rules, which ends the
  // connection (RFC 9113 4.3).
  template <class Take>
  bool decode(std::string_view block, Take&& take) {
    Field field;
    bool begun = false;
    while (!block.empty()) {
      // Changes of the table's size come first or not at all (RFC 7541 4.2).
      if (!begun && (block[0] & kSizeMask) == kSizeUpdate) {
        if (!resize(block)) return false;
        continue;
      }
      begun = true;
      if (!read(block, field)) return false;
      take(field.name, field.value);
    }
    if (name_.capacity() + value_.capacity() > kTableBytes) forget_buffers();
    return true;
  }

 private:
  static constexpr char kSizeMask = '\xe0', kSizeUpdate = '\x20';
  static constexpr size_t kEntryCost = 32;  // of the table's bytes, beside name and value
  static constexpr size_t kMostEntries = kTableBytes / kEntryCost;

  struct Entry {
    uint32_t at = 0;  // in text_: the name, then the value
    uint16_t name = 0, value = 0;
  };

  bool resize(std::string_view& block);
  bool read(std::string_view& block, Field& field);
  bool look_up(uint32_t index, Field& field) const;
  Entry& entry(uint32_t age) { return entries_[(newest_ - age) % kMostEntries]; }
  const Entry& entry(uint32_t age) const { return entries_[(newest_ - age) % kMostEntries]; }
  void insert(const Field& field);
  void evict(size_t bytes);
  void compact();
  void forget_buffers();

  std::array<Entry, kMostEntries> entries_;
  uint32_t newest_ = 0, count_ = 0;
  size_t used_ = 0, limit_ = kTableBytes;
  std::string text_;          // of the entries, oldest first, with room behind and waste in front
  std::string name_, value_;  // decoded, of the field at hand
};

}  // namespace keelson::transport
