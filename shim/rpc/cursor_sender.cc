#include "shim/rpc/cursor_sender.h"

#include "shim/rpc/answer.h"

namespace keelson::rpc {
namespace {

constexpr size_t kChunkKeys = 10'000;
constexpr size_t kChunkBytes = 256 * 1024;
constexpr size_t kQueueLimit = 1024 * 1024;  // queued bytes from which on we wait for the client

}  // namespace

void CursorSender::send_from(std::unique_ptr<model::RangeCursor> cursor) {
  {
    const base::Lock lock(mutex_);
    cursor_ = std::move(cursor);
  }
  pump();
}

void CursorSender::pump() {
  base::Lock lock(mutex_);
  if (reading_) return;
  while (cursor_ != nullptr && !call_->cancelled() && call_->queued_bytes() < kQueueLimit) {
    model::RangeCursor::Chunk chunk = cursor_->next(kChunkKeys, kChunkBytes);
    if (chunk.error != model::Error::kValueEvicted) {
      deliver(std::move(chunk));
      continue;
    }
    reading_ = true;
    model::RangeCursor& cursor = *cursor_;
    lock.unlock();
    return cursor.next_from_disk(kChunkKeys, kChunkBytes, [self = shared_from_this()](auto read) {
      self->on_read(std::move(read));
    });
  }
  if (call_->cancelled()) cursor_.reset();
}

void CursorSender::on_read(model::RangeCursor::Chunk chunk) {
  {
    const base::Lock lock(mutex_);
    reading_ = false;
    deliver(std::move(chunk));
  }
  pump();
}

void CursorSender::deliver(model::RangeCursor::Chunk chunk) {
  if (chunk.error != model::Error::kNone) {
    cursor_.reset();
    on_error(chunk.error);
    return fail(*call_, chunk.error);
  }
  const bool last = chunk.last;
  call_->send(encode(std::move(chunk)));
  if (!last) return;
  cursor_.reset();
  call_->finish({});
}

}  // namespace keelson::rpc
