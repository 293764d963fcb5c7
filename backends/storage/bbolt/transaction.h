// Changes a database file by appending to it. No page in use is ever overwritten, so the file is
// valid at any moment, and readers need no coordination. One thread.
//
// One bucket grows at its end. The others are given whole each time, and only their changed leaves
// are written.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/file.h"
#include "backends/storage/bbolt/pages.h"

namespace keelson::bbolt {

// The pages of a bucket that is given whole.
struct WrittenBucket {
  struct Leaf {
    std::shared_ptr<const PageBuilder> rows;
    uint64_t page = 0;
  };
  std::vector<Leaf> leaves;
  uint64_t root = 0;
};

// What a transaction needs to know of the file. The default describes an empty one.
struct FileState {
  Layout layout{0, 2, 0};
  uint64_t txid = 0;       // 0: the meta pages are not written yet
  uint64_t meta_page = 0;  // which of the two is in effect
  Branches growing;
  // A bucket that is missing here is written anew.
  std::map<std::string, WrittenBucket, std::less<>> buckets;

  uint64_t bucket_bytes() const;  // of the leaves of `buckets`
};

class Transaction {
 public:
  // Tells where the value of a row of the growing bucket lies in the file.
  using Placed = std::function<void(std::string_view key, uint64_t offset, size_t size)>;

  // `file` outlives it. REQUIRES: the file has pages of kPageSize, and `state` a checksum.
  Transaction(base::File& file, FileState state, Placed placed);

  // Every bucket of the file comes once, as for BulkWriter. The rows of the growing bucket must
  // sort after those that it has. The first error is kept and returned by every later call.
  void begin_bucket(std::string_view name, bool growing);
  base::IoError add(std::string_view key, std::string_view value);
  void end_bucket();

  // Writes the remaining pages. Until commit(), readers see the file as it was.
  base::IoError prepare();
  // Makes the transaction durable, with an ID of at least `min_txid`. After an error the file has
  // either state. REQUIRES: prepare() succeeded.
  base::IoError commit(uint64_t min_txid);
  // REQUIRES: commit() succeeded.
  FileState take_state() { return std::move(state_); }

 private:
  void flush_growing();
  void flush_whole();
  uint64_t root_of_whole();

  base::File& file_;
  FileState state_;
  const Placed placed_;
  PageWriter pages_;
  PageBuilder leaf_{kLeafFlag}, root_{kLeafFlag};
  std::string bucket_, last_key_;
  bool in_bucket_ = false, growing_ = false, prepared_ = false;
  // Of a bucket that is given whole.
  WrittenBucket before_, after_;
  size_t next_before_ = 0;  // the first of its old leaves that does not begin before the next row
  bool changed_ = false;
};

// Writes the meta page in effect again, and syncs. An earlier process may have left it in the
// system's cache only, and the next transaction invalidates the other one.
base::IoError sync_meta_page(base::File& file, const FileState& state);

}  // namespace keelson::bbolt
