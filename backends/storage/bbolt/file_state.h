// What a writer knows of a database file: where its pages are, and which may be overwritten.
//
// A page that a transaction replaces is first still part of the older meta page's state, and then
// may still have readers. Only release() frees it. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/base/file.h"
#include "backends/storage/bbolt/free_pages.h"
#include "backends/storage/bbolt/pages.h"
#include "backends/storage/bbolt/tree.h"

namespace keelson::bbolt {

struct StoredBucket {
  struct Leaf {
    std::shared_ptr<const PageBuilder> rows;
    Child place;
  };
  std::string value;         // in the root bucket
  std::vector<Leaf> leaves;  // that a later transaction may keep
  // The rest of its pages, except those of FileState::large. Any change replaces all of them.
  std::vector<Child> other_pages;
};

// The default describes an empty file.
struct FileState {
  // The pages that one transaction has replaced.
  struct Replaced {
    uint64_t txid = 0;
    std::vector<Extent> extents;
  };

  Layout layout{0, 2, 0, true};
  uint64_t txid = 0;        // 0: the meta pages are not written yet
  uint64_t meta_page = 0;   // which of the two is in effect
  uint64_t older_txid = 0;  // of the state that the other one leads to; 0 if unknown
  Tree large;               // of the one bucket that is changed by ranges of leaves
  std::map<std::string, StoredBucket, std::less<>> buckets;
  std::vector<Child> root_pages;
  FreePages free;
  std::deque<Replaced> replaced;  // oldest first
  uint64_t replaced_pages = 0;

  uint64_t used_pages() const { return free.end() - free.count() - replaced_pages; }
  bool can_release() const { return !replaced.empty() && replaced.front().txid <= older_txid; }
  // Frees what neither meta page nor any state from `oldest_read` on refers to.
  void release(uint64_t oldest_read);
};

// Makes both meta pages lead to the current state, with the current high-water mark, durably. So
// the pages that the last transaction replaced can be released, and the file can be truncated.
absl::Status mirror_meta_page(base::File& file, FileState& state);

}  // namespace keelson::bbolt
