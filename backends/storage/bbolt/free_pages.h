// Allocates the pages of a database file. It takes the lowest that fit, so that consecutive writes
// tend to be adjacent, and the end of the file empties first. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace keelson::bbolt {

// Consecutive pages.
struct Extent {
  uint64_t page = 0, count = 0;

  uint64_t end() const { return page + count; }
};

class FreePages {
 public:
  // No page below `end` is free.
  explicit FreePages(uint64_t end = 2) : end_(end) {}

  uint64_t end() const { return end_; }      // the high-water mark; all later pages are free
  uint64_t count() const { return count_; }  // of the free pages below end()
  const std::vector<Extent>& extents() const { return extents_; }
  // The lowest free extent of at least `pages`. The one at end() is endless.
  Extent lowest(uint64_t pages);
  uint64_t allocate(uint64_t pages);
  // Lowers end() if the last pages become free. REQUIRES: none of them is free already.
  void add(std::vector<Extent> extents);

 private:
  size_t first_fit(uint64_t pages);

  std::vector<Extent> extents_;  // ascending; allocation may leave empty ones
  // For a size, the first extent that may have it. Only add() makes extents larger.
  std::map<uint64_t, size_t> search_from_;
  uint64_t end_, count_ = 0;
};

}  // namespace keelson::bbolt
