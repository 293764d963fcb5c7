#include "shim/os/allocator.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#ifdef KEELSON_JEMALLOC
#include <jemalloc/jemalloc.h>

// Read by jemalloc before main(). The environment variable MALLOC_CONF overrides it.
const char* malloc_conf =
    // Several threads allocate records, and arenas do not share free memory. Thread caches keep
    // most allocations away from the arena's locks.
    "narenas:1,oversize_threshold:0,"
    // Return unused pages, but not between two large responses or two checkpoints, which would
    // fault them in again.
    "dirty_decay_ms:10000,muzzy_decay_ms:0,"
    // Split a large free range rather than touch new pages.
    "lg_extent_max_active_fit:64,"
    // The kernel would fill returned pages again to form huge pages.
    "thp:never";
#endif

namespace keelson::os {
namespace {

// mallctl(). A failure leaves `out` unchanged, which every caller takes as "nothing to report".
#ifdef KEELSON_JEMALLOC
void control(const char* name, void* out, size_t out_size, void* in, size_t in_size) {
  (void)mallctl(name, out, out == nullptr ? nullptr : &out_size, in, in_size);
}
#else
void control(const char*, void*, size_t, void*, size_t) {}
#endif

void refresh_statistics() {
  uint64_t epoch = 1;
  control("epoch", nullptr, 0, &epoch, sizeof epoch);
}

size_t statistic(const char* name) {
  size_t value = 0;
  control(name, &value, sizeof value, nullptr, 0);
  return value;
}

class ProcessHeap final : public base::Heap {
 public:
  int64_t fragmented_bytes() override {
    refresh_statistics();
    const size_t active = statistic("stats.active");
    return static_cast<int64_t>(active - std::min(active, statistic("stats.allocated")));
  }
  bool in_sparse_slab(const void* object) override {
    struct {
      size_t free_slots = 0, slots = 0, bytes = 0;
    } slab;
    control("experimental.utilization.batch_query", &slab, sizeof slab, &object, sizeof object);
    return slab.free_slots * 10 > slab.slots;
  }
  void flush_thread_cache() override { control("thread.tcache.flush", nullptr, 0, nullptr, 0); }
  void purge() override { control("arena.0.purge", nullptr, 0, nullptr, 0); }
};

}  // namespace

// Not by malloc_conf. In a static program, jemalloc starts before the C library knows that stacks
// need not be executable. The thread would get one that is, or fail under MemoryDenyWriteExecute.
void start_allocator_thread() {
  const char* overrides = std::getenv("MALLOC_CONF");
  if (overrides != nullptr && std::strstr(overrides, "background_thread:") != nullptr) return;
  bool enabled = true;
  control("background_thread", nullptr, 0, &enabled, sizeof enabled);
}

void tune_allocator() {
  // Arena 0 exists before oversize_threshold is applied, and would return every free range of
  // 8 MiB at once. Faulting it in again is a third of the cost of a large list.
  size_t never = SIZE_MAX;
  control("arena.0.oversize_threshold", nullptr, 0, &never, sizeof never);
}

HeapFigures heap_figures() {
  refresh_statistics();
  const size_t used = statistic("stats.allocated");
  const size_t resident = std::max(used, statistic("stats.resident"));
  return {resident, used, resident - used};
}

base::Heap& process_heap() {
  static ProcessHeap heap;
  return heap;
}

}  // namespace keelson::os
