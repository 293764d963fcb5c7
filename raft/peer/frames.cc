#include "raft/peer/frames.h"

#include <optional>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "raft/core/codec.h"
#include "raft/core/message_codec.h"

namespace keelson::peer {
namespace {

constexpr size_t kUint64Bytes = 8;  // a big-endian length or count

// Returns the size of a length-prefixed item, including the prefix: 0 if the prefix is incomplete,
// SIZE_MAX if the item is too long.
size_t prefixed_size(std::string_view start) {
  if (start.size() < kUint64Bytes) return 0;
  const uint64_t length = base::load_be64(start.data());
  return length > kMaxRecordBytes ? SIZE_MAX : kUint64Bytes + length;
}

// A link heartbeat is a kHeartbeat message with no other field.
constexpr std::string_view kLinkHeartbeat("\0\0\0\0\0\0\0\2\x08\x08", 10);

bool is_link_heartbeat(const core::Message& message) {
  return message.type == core::MessageType::kHeartbeat && message.from == MemberId() &&
         message.to == MemberId();
}

// Like add_framed(), without a copy of large entries.
void share_framed(const core::Message& message, Chunks& out) {
  const size_t data_bytes = core::data_bytes(message.entries);
  if (data_bytes < Chunks::kMinSharedBytes) return add_framed(message, out.bytes());
  std::string fields;
  std::vector<size_t> gaps;
  core::encode(message, fields, &gaps);
  out.bytes() += base::be64(fields.size() + data_bytes);
  size_t done = 0;
  for (size_t i = 0; i < gaps.size(); done = gaps[i++]) {
    out.bytes().append(fields, done, gaps[i] - done);
    out.share(message.entries[i].data, message.entries[i].owner);
  }
  if (done < fields.size()) out.bytes().append(fields, done);
}

class MessageWriter final : public FrameWriter {
 public:
  void add(const core::Message& message, Chunks& out) override { share_framed(message, out); }
  void add_heartbeat(Chunks& out) override { out.bytes().append(kLinkHeartbeat); }
};

class MessageReader final : public FrameReader {
 private:
  size_t record_size(std::string_view start) override { return prefixed_size(start); }
  std::string decode(std::string_view record, const std::shared_ptr<const void>& owner,
                     std::vector<core::Message>& out) override {
    core::Message message;
    if (!core::decode(record.substr(kUint64Bytes), owner, message)) return "malformed Raft message";
    if (!is_link_heartbeat(message)) out.push_back(std::move(message));
    return "";
  }
};

// The first byte of each record in a kAppends stream.
enum RecordType : char {
  kHeartbeat = 0,
  kEntries = 1,      // an append that continues the previous one, in the same term
  kFullMessage = 2,  // any append, as a full message
};

// The end of the previous append, which both sides of a kAppends stream track.
struct Position {
  void advance_past(const core::Message& message) {
    term = message.term;
    index = message.entries.empty() ? message.index : message.entries.back().index;
  }
  Term term;
  Index index;
};

class AppendWriter final : public FrameWriter {
 public:
  void add(const core::Message& message, Chunks& out) override {
    KEELSON_CHECK(message.type == core::MessageType::kAppend, "this stream carries only appends");
    const bool continues = message.index == last_.index && message.log_term == last_.term &&
                           message.log_term == message.term;
    if (!continues) {
      out.bytes().push_back(kFullMessage);
      share_framed(message, out);
      last_.advance_past(message);
      return;
    }
    out.bytes().push_back(kEntries);
    out.bytes() += base::be64(message.entries.size());
    for (const core::Entry& entry : message.entries) add_entry(entry, out);
    out.bytes() += base::be64(message.commit.value());
    last_.index = Index(last_.index.value() + message.entries.size());
  }
  void add_heartbeat(Chunks& out) override { out.bytes().push_back(kHeartbeat); }

 private:
  static void add_entry(const core::Entry& entry, Chunks& out) {
    KEELSON_CHECK(!entry.sealed, "entries encrypted for the local disk are never sent");
    char head[core::kMaxEntryHead];
    const auto size = static_cast<size_t>(core::encode_entry_head(entry, head) - head);
    out.bytes() += base::be64(size + entry.data.size());
    out.bytes().append(head, size);
    out.share(entry.data, entry.owner);
  }

  Position last_;
};

class AppendReader final : public FrameReader {
 public:
  AppendReader(MemberId self, MemberId other) : self_(self), other_(other) {}

 private:
  size_t record_size(std::string_view start) override {
    if (start[0] == kEntries) return entries_record_size(start);
    if (start[0] != kFullMessage) return 1;
    const size_t size = prefixed_size(start.substr(1));
    return size == 0 || size == SIZE_MAX ? size : 1 + size;
  }

  // Resumes where the previous call stopped, so each entry is scanned once.
  size_t entries_record_size(std::string_view start) {
    if (!entries_left_) {
      if (start.size() < 1 + kUint64Bytes) return 0;
      entries_left_ = base::load_be64(start.data() + 1);
      if (*entries_left_ > core::kMaxEntries) return kTooLong;
      offset_ = 1 + kUint64Bytes;
    }
    for (; *entries_left_ > 0; --*entries_left_) {
      if (offset_ > kMaxRecordBytes) return kTooLong;
      const size_t size = offset_ < start.size() ? prefixed_size(start.substr(offset_)) : 0;
      if (size == 0 || size == SIZE_MAX) return size;
      offset_ += size;
    }
    const size_t size = offset_ + kUint64Bytes;
    if (size <= start.size()) entries_left_.reset();
    return size;
  }

  std::string decode(std::string_view record, const std::shared_ptr<const void>& owner,
                     std::vector<core::Message>& out) override {
    if (record[0] == kHeartbeat) return "";
    if (record[0] == kEntries) return decode_entries(record.substr(1), owner, out);
    if (record[0] != kFullMessage) return "unknown record type " + std::to_string(record[0]);
    core::Message message;
    if (!core::decode(record.substr(1 + kUint64Bytes), owner, message))
      return "malformed Raft message";
    last_.advance_past(message);
    out.push_back(std::move(message));
    return "";
  }

  std::string decode_entries(std::string_view rest, const std::shared_ptr<const void>& owner,
                             std::vector<core::Message>& out) {
    core::Message message;
    message.type = core::MessageType::kAppend;
    message.from = other_;
    message.to = self_;
    message.term = message.log_term = last_.term;
    message.index = last_.index;
    message.entries.resize(base::load_be64(rest.data()));
    rest.remove_prefix(kUint64Bytes);
    for (core::Entry& entry : message.entries) {
      const uint64_t size = base::load_be64(rest.data());
      if (!core::decode(rest.substr(kUint64Bytes, size), entry)) return "malformed log entry";
      entry.owner = owner;
      rest.remove_prefix(kUint64Bytes + size);
    }
    message.commit = Index(base::load_be64(rest.data()));
    last_.index = Index(last_.index.value() + message.entries.size());
    out.push_back(std::move(message));
    return "";
  }

  const MemberId self_, other_;
  Position last_;
  // For a partial record: the number of entries left to scan, and the offset of the next one.
  std::optional<uint64_t> entries_left_;
  size_t offset_ = 0;
};

}  // namespace

std::string FrameReader::read(std::string_view chunk, std::vector<core::Message>& out) {
  // The buffer is only for records that span chunks, and keeps its pages for the next one.
  const bool buffered = !buffer_.empty();
  if (buffered) chunk = buffer_.append(chunk);
  std::vector<size_t> sizes;
  size_t complete_bytes = 0;
  while (complete_bytes < chunk.size()) {
    const std::string_view rest = chunk.substr(complete_bytes);
    const size_t size = record_size(rest);
    if (size > kMaxRecordBytes) return "record exceeds the size limit";
    if (size == 0 || size > rest.size()) break;
    sizes.push_back(size);
    complete_bytes += size;
  }
  const auto owner = std::make_shared<const std::string>(chunk.substr(0, complete_bytes));
  buffered ? buffer_.erase(0, complete_bytes) : buffer_.assign(chunk.substr(complete_bytes));
  constexpr size_t kMaxKeptBytes = size_t{1} << 20;
  if (complete_bytes > 0 && buffer_.capacity() > kMaxKeptBytes) buffer_.shrink_to_fit();
  std::string_view rest = *owner;
  for (const size_t size : sizes) {
    if (std::string error = decode(rest.substr(0, size), owner, out); !error.empty()) return error;
    rest.remove_prefix(size);
  }
  return "";
}

void add_framed(const core::Message& message, std::string& out) {
  const size_t start = out.size();
  out.append(kUint64Bytes, '\0');
  core::encode(message, out);
  base::store_be64(out.data() + start, out.size() - start - kUint64Bytes);
}

bool decode_message(std::string bytes, core::Message& out) {
  const auto owner = std::make_shared<const std::string>(std::move(bytes));
  return core::decode(*owner, owner, out);
}

std::unique_ptr<FrameWriter> make_writer(StreamKind kind) {
  if (kind == StreamKind::kMessages) return std::make_unique<MessageWriter>();
  return std::make_unique<AppendWriter>();
}

std::unique_ptr<FrameReader> make_reader(StreamKind kind, MemberId self, MemberId other) {
  if (kind == StreamKind::kMessages) return std::make_unique<MessageReader>();
  return std::make_unique<AppendReader>(self, other);
}

}  // namespace keelson::peer
