// The counters of a bounded number of resource paths. Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "api/kubernetes/keys.h"

namespace keelson::diagnostics {

struct ResourceCounts {
  int64_t keys = 0, bytes = 0, writes = 0;
  friend bool operator==(const ResourceCounts&, const ResourceCounts&) = default;
};

// Never allocates. Paths are only added, so all counts of a path go to the same place.
class ResourceTable {
 public:
  static constexpr size_t kCapacity = 256;

  struct Entry {
    std::string_view path() const { return {bytes.data(), size}; }

    ResourceCounts counts;
    size_t size = 0;
    std::array<char, kubernetes::kMaxResourcePath> bytes;
  };

  // Adds `path` if it is new, or returns other() if the table is full.
  // REQUIRES: `path` is a KeyPath::resource.
  ResourceCounts& counts_of(std::string_view path);

  std::span<const Entry> entries() const { return {entries_.data(), size_}; }
  ResourceCounts& other() { return other_; }
  const ResourceCounts& other() const { return other_; }
  bool full() const { return size_ == kCapacity; }

 private:
  size_t size_ = 0;
  ResourceCounts other_;
  // Open addressing. Each element is a position in entries_ plus one, or 0 if it is free.
  std::array<uint16_t, 4 * kCapacity> index_{};
  std::array<Entry, kCapacity> entries_;
};

}  // namespace keelson::diagnostics
