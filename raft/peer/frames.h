// Message framing for the two kinds of peer stream.
//
// A member receives from a peer by requesting one long-lived stream of each kind. The format is
// that of etcd's rafthttp; see docs/formats/peer_protocol.md. etcd's reader has no limits and
// crashes on a record that it cannot parse, so the writers must produce only valid records. The
// readers treat their input as untrusted.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/message.h"
#include "raft/peer/chunks.h"

namespace keelson::peer {

enum class StreamKind : uint8_t {
  kMessages,  // "message": everything except appends
  kAppends,   // "msgappv2": appends, usually without the fields implied by the previous one
};

// The size limit of a stream record or a posted message: a request of 512 MiB, the most that a
// store proposes and that etcd reads as one message, plus the rest of its batch. It does not follow
// --max-request-bytes, because a member must accept entries written under a higher value.
inline constexpr size_t kMaxRecordBytes = size_t{512 + 16} << 20;

// Encodes one stream. Not thread-safe.
class FrameWriter {
 public:
  virtual ~FrameWriter() = default;
  // REQUIRES: a kAppends stream is given only kAppend messages.
  virtual void add(const core::Message& message, Chunks& out) = 0;
  // Adds a link heartbeat. The reader closes a stream that is silent for 5 s.
  virtual void add_heartbeat(Chunks& out) = 0;
};
std::unique_ptr<FrameWriter> make_writer(StreamKind kind);

// Decodes one stream. Not thread-safe. It buffers only the received part of an incomplete record,
// so a length prefix alone allocates nothing.
class FrameReader {
 public:
  virtual ~FrameReader() = default;
  // Consumes `chunk` and appends the completed messages, except link heartbeats, to `out`. Returns
  // "" on success, or an error after which the stream is unusable.
  std::string read(std::string_view chunk, std::vector<core::Message>& out);

 protected:
  static constexpr size_t kTooLong = SIZE_MAX;
  // Returns the size of the record that begins with `start`, or 0 if it is not yet known. Called
  // again as more arrives; the size may be known before the record is complete.
  virtual size_t record_size(std::string_view start) = 0;
  // Decodes a complete record. Returns an error, or "" on success.
  virtual std::string decode(std::string_view record, const std::shared_ptr<const void>& owner,
                             std::vector<core::Message>& out) = 0;

 private:
  std::string buffer_;
};
// Creates a reader for the stream from `other` to `self`.
std::unique_ptr<FrameReader> make_reader(StreamKind kind, MemberId self, MemberId other);

// Appends a message with an 8-byte length prefix, as in a kMessages stream or a snapshot request.
void add_framed(const core::Message& message, std::string& out);
// Decodes a posted message, which has no prefix; `out` owns `bytes`. Returns false if malformed.
bool decode_message(std::string bytes, core::Message& out);

}  // namespace keelson::peer
