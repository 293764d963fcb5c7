// Sends the chunks of a range cursor at the client's pace, and then ends the call. Thread-safe and
// non-blocking.
#pragma once

#include <memory>
#include <utility>

#include "api/base/mutex.h"
#include "api/model/store.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// REQUIRES: owned by a shared_ptr, which a read from disk shares.
class CursorSender : public std::enable_shared_from_this<CursorSender> {
 public:
  explicit CursorSender(transport::CallPtr call) : call_(std::move(call)) {}
  virtual ~CursorSender() = default;

  // Sends chunks until the client's queue is full or the range ends. Call it when that has room.
  void pump();

 protected:
  void send_from(std::unique_ptr<model::RangeCursor> cursor);
  // What to send for a chunk without an error.
  virtual base::Payload encode(model::RangeCursor::Chunk chunk) = 0;
  // The call is about to fail with the error of a chunk.
  virtual void on_error(model::Error) {}

  const transport::CallPtr call_;

 private:
  void on_read(model::RangeCursor::Chunk chunk);
  void deliver(model::RangeCursor::Chunk chunk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  base::Mutex mutex_;
  std::unique_ptr<model::RangeCursor> cursor_ ABSL_GUARDED_BY(mutex_);
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;  // a thread that waits for the disk has the cursor
};

}  // namespace keelson::rpc
