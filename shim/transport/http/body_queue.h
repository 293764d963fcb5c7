// Bytes of a body that wait to be written.
#pragma once

#include <cstddef>
#include <deque>

#include "api/base/payload.h"
#include "shim/transport/io/gather.h"

namespace keelson::transport {

// Not thread-safe.
class BodyQueue {
 public:
  void add(base::Payload piece);
  size_t size() const { return bytes_; }
  // The size of the first piece, and how much of it is written. REQUIRES: size() > 0.
  size_t piece_size() const { return pieces_.front().size; }
  size_t piece_written() const { return piece_written_; }
  // Moves the next `count` bytes, at most size(), into the present write.
  void write(size_t count, Gather& out);

 private:
  // What is next, and not written, of the first payload.
  std::string_view front() const;

  struct Piece {
    base::Payload payload;
    size_t size;
  };

  std::deque<Piece> pieces_;
  size_t part_ = 0, at_ = 0;  // in the first one: head, tail[0] ..., and the place within it
  size_t bytes_ = 0, piece_written_ = 0;
};

}  // namespace keelson::transport
