// Says one kind of message to one member, once that has asked for the stream.
#pragma once

#include <memory>
#include <optional>

#include "api/base/http_stream.h"
#include "raft/peer/contact.h"
#include "raft/peer/frames.h"

namespace keelson::peer {

// Thread-safe. Kept by its owner and by the exchange under way.
class StreamWriter : public std::enable_shared_from_this<StreamWriter> {
 public:
  StreamWriter(std::shared_ptr<Contact> member, StreamKind kind)
      : member_(std::move(member)), kind_(kind) {}

  // The member asks for the stream, anew perhaps: then what is queued of the old one goes out,
  // and that ends. Answers the request.
  std::unique_ptr<base::HttpReceiver> attach(std::shared_ptr<base::HttpAnswer> answer);

  enum class Taken : uint8_t { kYes, kNoStream, kFull };
  // kFull: the member does not read fast enough, and the message is dropped.
  Taken send(const core::Message& message);

  // Says that this member is there, when it is time. When to call again.
  base::MonotonicTime tick(base::MonotonicTime now);
  // Ends the stream. Later ones are refused.
  void stop();

 private:
  class Receiver;
  void detach(const base::HttpAnswer& answer, std::string_view error);
  void write(Pieces pieces) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<Contact> member_;
  const StreamKind kind_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<base::HttpAnswer> answer_ ABSL_GUARDED_BY(mutex_);  // null: there is no stream
  std::unique_ptr<FrameWriter> frames_ ABSL_GUARDED_BY(mutex_);
  size_t largest_ ABSL_GUARDED_BY(mutex_) = 0;  // bytes of the largest message that may be queued
  bool full_ ABSL_GUARDED_BY(mutex_) = false;
  base::MonotonicTime next_ ABSL_GUARDED_BY(mutex_);  // heartbeat
};

}  // namespace keelson::peer
