// The process's allocator: jemalloc, set up to reuse freed memory across threads and to return it
// to the kernel within seconds. Sanitizer builds use the sanitizer's allocator; there, all figures
// are zero. Thread-safe.
#pragma once

#include <cstdint>

#include "api/base/heap.h"

namespace keelson::os {

// Starts the thread that returns unused pages while the process is idle, unless MALLOC_CONF decides
// that. Call it once, from main().
void start_allocator_thread();

// Applies the settings that jemalloc takes only at run time. Call it once at start.
void tune_allocator();

// Bytes of the heap: taken from the kernel, in use, and the difference. Takes the allocator's
// locks: not for a hot path.
struct HeapFigures {
  uint64_t system_bytes = 0, used_bytes = 0, free_bytes = 0;
};
HeapFigures heap_figures();

base::Heap& process_heap();

}  // namespace keelson::os
