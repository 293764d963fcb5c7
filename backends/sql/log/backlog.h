// Counts the batches that were delivered but are not applied yet. The store applies more slowly
// than the log can be read while it waits for values to be evicted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

namespace keelson::sql {

// One thread.
class Backlog {
 public:
  // `next_index` follows the batch's last entry.
  void add(uint64_t next_index, size_t bytes) {
    batches_.push_back({next_index, bytes});
    bytes_ += bytes;
  }
  // Forgets the batches up to the entry `applied`.
  void trim(uint64_t applied) {
    for (; !batches_.empty() && batches_.front().next_index <= applied + 1; batches_.pop_front())
      bytes_ -= batches_.front().bytes;
  }
  size_t bytes() const { return bytes_; }

 private:
  struct Batch {
    uint64_t next_index;
    size_t bytes;
  };

  std::deque<Batch> batches_;
  size_t bytes_ = 0;
};

}  // namespace keelson::sql
