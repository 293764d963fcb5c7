// The two kinds of stream between members: how a stream's bytes are cut into messages.
//
// A member hears another by asking it for a stream of each kind, which then never ends. Source:
// etcd's rafthttp; docs/formats/peer_protocol.md has the layout. etcd's own reader has no limits
// and takes its process down on a record that it cannot read, so whatever is written here is right;
// what is read here may be anything.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/message.h"
#include "raft/peer/pieces.h"

namespace keelson::peer {

enum class StreamKind : uint8_t {
  kMessages,  // "message": everything but appends
  kAppends,   // "msgappv2": appends, most of them without what the one before has said
};

// The longest record that is read, or message that is posted: a request of 512 MiB, which is the
// most that a store proposes and that etcd reads as one message, plus the rest of its batch. It
// does not follow --max-request-bytes, because a member must accept entries written under a higher
// value.
inline constexpr size_t kLongestRecord = size_t{512 + 16} << 20;

// One stream's writer. Not thread-safe.
class FrameWriter {
 public:
  virtual ~FrameWriter() = default;
  // REQUIRES of a kAppends: kAppend.
  virtual void add(const core::Message& message, Pieces& out) = 0;
  // Says only that this member is there. A reader that hears nothing for 5 s gives the stream up.
  virtual void add_heartbeat(Pieces& out) = 0;
};
std::unique_ptr<FrameWriter> make_writer(StreamKind kind);

// One stream's reader. Not thread-safe. It holds what has come of a record that is not whole yet,
// never more: a length alone takes no memory.
class FrameReader {
 public:
  virtual ~FrameReader() = default;
  // Takes the next bytes and appends the messages that they make whole, heartbeats of the stream
  // left out. "" or what is wrong with them; then the stream is of no more use.
  std::string read(std::string_view piece, std::vector<core::Message>& out);

 protected:
  static constexpr size_t kTooLong = SIZE_MAX;
  // Looks at what has come of a record, from its first byte on; asked again when there is more.
  // Its size as soon as that is known, which may be before it is whole; 0 until then.
  virtual size_t size_of(std::string_view start) = 0;
  // Reads a whole record. "" or what is wrong.
  virtual std::string decode(std::string_view record, const std::shared_ptr<const void>& owner,
                             std::vector<core::Message>& out) = 0;

 private:
  std::string buffer_;
};
// `self` reads what `other` says.
std::unique_ptr<FrameReader> make_reader(StreamKind kind, MemberId self, MemberId other);

// A message with its length before it, in 8 bytes: in a kMessages, and before a snapshot's file.
void add_framed(const core::Message& message, std::string& out);
// A message by itself, as it is posted. It keeps `bytes`. False: they are malformed.
bool decode_message(std::string bytes, core::Message& out);

}  // namespace keelson::peer
