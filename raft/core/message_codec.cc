#include "raft/core/message_codec.h"

#include "api/base/check.h"
#include "api/base/wire.h"
#include "raft/core/codec.h"

namespace keelson::core {

namespace wire = base::wire;

namespace {

// Fields of raftpb.Message.
enum Field : uint32_t {
  kType = 1,
  kTo = 2,
  kFrom = 3,
  kTerm = 4,
  kLogTerm = 5,
  kIndex = 6,
  kEntries = 7,
  kCommit = 8,
  kSnapshotField = 9,
  kReject = 10,
  kRejectHint = 11,
  kContext = 12,
};

// The fields that etcd writes for this message type even if they are zero. All others are written
// only if nonzero.
struct AlwaysWritten {
  explicit AlwaysWritten(const Message& m) {
    const bool rejection = m.type == MessageType::kAppendResponse && m.reject;
    term = m.type != MessageType::kPropose && m.type != MessageType::kReadIndex;
    commit = m.type == MessageType::kAppend || m.type == MessageType::kHeartbeat;
    log_term = rejection || m.type == MessageType::kAppend || m.type == MessageType::kVote ||
               m.type == MessageType::kPreVote;
    index = log_term || m.type == MessageType::kReadIndexResponse;
    reject_hint = rejection;
  }
  bool term, log_term, index, commit, reject_hint;
};

void put(std::string& out, Field field, uint64_t value, bool always) {
  if (always || value != 0) wire::append_uint_present(out, field, value);
}

void put_entry(const Entry& entry, std::string& out, std::vector<size_t>* gaps) {
  KEELSON_CHECK(!entry.sealed, "entries encrypted for the local disk are never sent");
  char head[kMaxEntryHead];
  char* end = head;
  if (entry.index == Index() && entry.term == Term()) {
    if (entry.type != EntryType::kNormal) {
      end = wire::put_varint(end, wire::tag(1, wire::kVarint));
      end = wire::put_varint(end, static_cast<uint64_t>(entry.type));
    }
    end = wire::put_varint(end, wire::tag(4, wire::kBytes));
    end = wire::put_varint(end, entry.data.size());
  } else {
    end = encode_entry_head(entry, head);
  }
  const std::string_view start(head, static_cast<size_t>(end - head));
  wire::append_tag(out, kEntries, wire::kBytes);
  wire::append_varint(out, start.size() + entry.data.size());
  out.append(start);
  if (gaps != nullptr) return gaps->push_back(out.size());
  out.append(entry.data);
}

void put_snapshot(const Snapshot& snapshot, std::string& out) {
  std::string encoded;
  encode(snapshot, encoded);
  wire::append_message(out, kSnapshotField, encoded);
}

bool read_metadata(std::string_view bytes, Snapshot& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    switch (reader.field()) {
      case 1:
        if (!decode(reader.bytes(), out.members)) return false;
        break;
      case 2:
        out.index = Index(reader.uint());
        break;
      case 3:
        out.term = Term(reader.uint());
        break;
      default:
        break;
    }
  }
  return reader.ok();
}

bool read_snapshot(std::string_view bytes, Snapshot& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.data = reader.bytes();
    if (reader.field() == 2 && !read_metadata(reader.bytes(), out)) return false;
  }
  return reader.ok();
}

MessageType type_of(uint64_t number) {
  switch (number) {
    case 2:
    case 3:
    case 4:
    case 5:
    case 6:
    case 7:
    case 8:
    case 9:
    case 14:
    case 15:
    case 16:
    case 17:
    case 18:
      return static_cast<MessageType>(number);
    default:
      return MessageType::kNone;
  }
}

bool read_entry(std::string_view bytes, const std::shared_ptr<const void>& owner, Message& out) {
  Entry entry;
  if (out.entries.size() == kMaxEntries || !decode(bytes, entry)) return false;
  entry.owner = owner;
  out.entries.push_back(std::move(entry));
  return true;
}

// Decodes the reader's current field. Returns false if it is malformed.
bool read_field(wire::Reader& reader, const std::shared_ptr<const void>& owner, Message& out) {
  switch (reader.field()) {
    case kType:
      out.type = type_of(reader.uint());
      return true;
    case kTo:
      out.to = MemberId(reader.uint());
      return true;
    case kFrom:
      out.from = MemberId(reader.uint());
      return true;
    case kTerm:
      out.term = Term(reader.uint());
      return true;
    case kLogTerm:
      out.log_term = Term(reader.uint());
      return true;
    case kIndex:
      out.index = Index(reader.uint());
      return true;
    case kEntries:
      return read_entry(reader.bytes(), owner, out);
    case kCommit:
      out.commit = Index(reader.uint());
      return true;
    case kSnapshotField:
      return read_snapshot(reader.bytes(), out.snapshot.emplace());
    case kReject:
      out.reject = reader.boolean();
      return true;
    case kRejectHint:
      out.reject_hint = Index(reader.uint());
      return true;
    case kContext:
      out.context = reader.bytes();
      return true;
    default:
      return true;
  }
}

}  // namespace

void encode(const Snapshot& snapshot, std::string& out) {
  std::string members, metadata;
  encode(snapshot.members, members);
  wire::append_message(metadata, 1, members);
  wire::append_uint_present(metadata, 2, snapshot.index.value());
  wire::append_uint_present(metadata, 3, snapshot.term.value());
  wire::append_bytes(out, 1, snapshot.data);
  wire::append_message(out, 2, metadata);
}

void encode(const Message& message, std::string& out, std::vector<size_t>* gaps) {
  const AlwaysWritten always(message);
  put(out, kType, static_cast<uint64_t>(message.type), true);
  put(out, kTo, message.to.value(), true);
  put(out, kFrom, message.from.value(), true);
  put(out, kTerm, message.term.value(), always.term);
  put(out, kLogTerm, message.log_term.value(), always.log_term);
  put(out, kIndex, message.index.value(), always.index);
  for (const Entry& entry : message.entries) put_entry(entry, out, gaps);
  put(out, kCommit, message.commit.value(), always.commit);
  if (message.snapshot) put_snapshot(*message.snapshot, out);
  put(out, kReject, message.reject, false);
  put(out, kRejectHint, message.reject_hint.value(), always.reject_hint);
  wire::append_bytes(out, kContext, message.context);
}

bool decode(std::string_view bytes, const std::shared_ptr<const void>& owner, Message& out) {
  out = Message();
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (!read_field(reader, owner, out)) return false;
  }
  // etcd 3.6 writes an empty snapshot into every message.
  if (out.type != MessageType::kSnapshot) out.snapshot.reset();
  return reader.ok();
}

}  // namespace keelson::core
