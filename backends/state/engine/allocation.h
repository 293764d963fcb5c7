// The memory that an allocation really takes, which is what the memory limit must count. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

#include "api/model/record.h"

namespace keelson::engine {

// jemalloc rounds up to a size class: four per power of two, at least 16 bytes apart. Its
// padding of one page for sizes above 14 KiB is not counted; docs/operating/sizing.md says so.
constexpr size_t allocated_bytes(size_t size) {
  const size_t step = std::max<size_t>(16, std::bit_floor(size) / 4);
  return (size + step - 1) & ~(step - 1);
}

inline size_t allocated_bytes(const model::Record& record) {
  return allocated_bytes(record.memory_size());
}

}  // namespace keelson::engine
