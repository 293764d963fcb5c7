// The fields of one protobuf message, for kv_codec and other hand-written decoders of messages that
// clients send. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "api/base/wire.h"

namespace keelson::model {

// Sub-messages below the top message that are taken. etcd bounds nested transactions
// by the operations they leave each other: with the default --max-txn-ops of 128 the 129th is the
// last, 256 messages deep. Go's parsers take 10,000 levels and those of protobuf C++ 100. Whatever
// walks a transaction recurses this deep, on stacks of megabytes and with small frames.
inline constexpr int kMaxMessageDepth = 300;

// Walks the fields of one message by tag, so that a known field with a foreign wire type falls into
// the unknown ones, as protobuf has it. Unlike base::wire::Reader it skips groups.
//
// etcd copies a client's unknown fields into the log, so whatever Go's parser accepts must be
// accepted here: zero-padded tags and lengths, deeply nested groups, large field numbers in groups.
class MessageFields {
 public:
  explicit MessageFields(std::string_view input) : at_(input.data()), end_(at_ + input.size()) {}

  // False at the end of the message and on a malformed tag; ok() tells which.
  bool next() {
    if (at_ == end_) return false;
    uint64_t value = 0;
    // Field number 0 is never valid.
    ok_ = short_varint(value) && static_cast<uint32_t>(value) >> 3 != 0;
    tag_ = static_cast<uint32_t>(value);
    return ok_;
  }
  bool ok() const { return ok_; }
  uint32_t tag() const { return tag_; }

  bool read(int64_t& out) {
    uint64_t value = 0;
    if (!varint(value)) return fail();
    out = static_cast<int64_t>(value);
    return true;
  }
  bool read(bool& out) {
    uint64_t value = 0;
    if (!varint(value)) return fail();
    out = value != 0;
    return true;
  }
  template <class Enum>
  bool read_enum(Enum& out) {
    int64_t value = 0;
    if (!read(value)) return false;
    out = static_cast<Enum>(static_cast<int32_t>(value));
    return true;
  }
  bool read(std::string_view& out) {
    uint64_t length = 0;
    if (!short_varint(length) || length > static_cast<size_t>(end_ - at_)) return fail();
    out = std::string_view(at_, length);
    at_ += length;
    return true;
  }

  // Skips the value of the current field.
  bool skip() {
    switch (tag_ & 7) {
      case base::wire::kVarint: {
        uint64_t ignored = 0;
        return varint(ignored) || fail();
      }
      case base::wire::kFixed64:
        return advance(8);
      case base::wire::kFixed32:
        return advance(4);
      case base::wire::kBytes: {
        std::string_view ignored;
        return read(ignored);
      }
      case kStartGroup:
        return skip_group();
      default:
        return fail();
    }
  }

 private:
  static constexpr uint32_t kStartGroup = 3, kEndGroup = 4;
  static constexpr size_t kMaxGroupDepth = 10'001;  // Go's limit

  bool fail() { return ok_ = false; }
  bool advance(size_t size) {
    if (size > static_cast<size_t>(end_ - at_)) return fail();
    at_ += size;
    return true;
  }
  bool skip_group() {
    std::vector<uint32_t> open = {tag_ >> 3};
    while (!open.empty()) {
      uint64_t tag = 0;
      if (!short_varint(tag) || tag >> 3 == 0) return fail();
      tag_ = static_cast<uint32_t>(tag);
      if ((tag_ & 7) == kStartGroup) {
        if (open.size() == kMaxGroupDepth) return fail();
        open.push_back(tag_ >> 3);
      } else if ((tag_ & 7) == kEndGroup && tag_ >> 3 == open.back()) {
        open.pop_back();
      } else if (!skip()) {
        return false;
      }
    }
    return true;
  }
  // A varint of at most five significant bytes.
  bool short_varint(uint64_t& out) {
    const char* begin = at_;
    return varint(out) && (at_ - begin <= 5 || (out >> 35 == 0 && at_[-1] == 0));
  }
  bool varint(uint64_t& out) {
    if (at_ != end_ && static_cast<uint8_t>(*at_) < 0x80) [[likely]] {
      out = static_cast<uint8_t>(*at_++);
      return true;
    }
    uint64_t value = 0;
    for (int i = 0; i < 10 && at_ != end_; ++i) {
      uint8_t byte = static_cast<uint8_t>(*at_++);
      value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
      if (byte < 0x80) {
        out = value;
        return true;
      }
    }
    return false;
  }

  const char* at_;
  const char* end_;
  uint32_t tag_ = 0;
  bool ok_ = true;
};

}  // namespace keelson::model
