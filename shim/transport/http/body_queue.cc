#include "shim/transport/http/body_queue.h"

#include <algorithm>
#include <utility>

namespace keelson::transport {

void BodyQueue::add(base::Payload piece) {
  const size_t size = piece.size();
  if (size == 0) return;
  bytes_ += size;
  pieces_.push_back({std::move(piece), size});
}

std::string_view BodyQueue::front() const {
  const base::Payload& piece = pieces_.front().payload;
  return (part_ == 0 ? std::string_view(piece.head) : piece.tail[part_ - 1].bytes).substr(at_);
}

void BodyQueue::write(size_t count, Gather& out) {
  bytes_ -= count;
  while (count > 0) {
    const std::string_view part = front().substr(0, count);
    out.append_stable(part);
    count -= part.size();
    at_ += part.size();
    piece_written_ += part.size();
    if (!front().empty()) return;
    at_ = 0;
    ++part_;
    if (piece_written_ < piece_size()) continue;
    part_ = piece_written_ = 0;
    out.keep(std::move(pieces_.front().payload));
    pieces_.pop_front();
  }
}

}  // namespace keelson::transport
