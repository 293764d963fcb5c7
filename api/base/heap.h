// The memory allocator as a seam, for code that moves objects to undo fragmentation.
#pragma once

#include <cstdint>

namespace keelson::base {

// Thread-safe. Small objects of one size share a slab of pages, and the allocator can return a slab
// to the kernel only when all of its objects are free.
class Heap {
 public:
  virtual ~Heap() = default;
  // Free bytes in slabs that are partly in use. Takes the allocator's locks: not for a hot path.
  virtual int64_t fragmented_bytes() = 0;
  // Whether `object`, a live result of malloc(), is in a slab that is worth emptying.
  virtual bool in_sparse_slab(const void* object) = 0;
  // Keeps this thread's next allocations from reusing the slots that it has just freed.
  virtual void flush_thread_cache() = 0;
  // Returns all free pages to the kernel now.
  virtual void purge() = 0;
};

}  // namespace keelson::base
