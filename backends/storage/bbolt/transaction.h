// Changes a database file by copy-on-write: it writes only free pages and then switches the meta
// page, so the file is valid at any moment. One thread.
//
// One bucket is large, and changes by a range of its leaves. The others are given whole, and only
// their changed leaves are written. A bucket that is not given stays as it is.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/file.h"
#include "backends/storage/bbolt/file_state.h"

namespace keelson::bbolt {

class Transaction {
 public:
  // Tells where the value of a new row of the large bucket lies in the file.
  using Placed = std::function<void(std::string_view key, uint64_t offset, size_t size)>;

  // `file` and `state` outlive it, and only a successful commit() changes `state`.
  // REQUIRES: the file has pages of kPageSize, and its meta page in effect has a tree sum.
  Transaction(base::File& file, FileState& state, Placed placed);

  void begin_bucket(std::string_view name);
  // Replaces the leaves [begin, end) of FileState::large with what is added and kept. At most once.
  void begin_splice(std::string_view name, size_t begin, size_t end);
  // Rows come in ascending order. The first error is kept and returned by every later call.
  absl::Status add(std::string_view key, std::string_view value);
  void keep_leaf(size_t index);
  void end_bucket();

  // The lowest free page from which `pages` would fit.
  uint64_t lowest_fit(uint64_t pages) { return pages_.free().lowest(pages).page; }

  // Writes the pages that are complete, which are otherwise buffered.
  absl::Status write_pages();
  void set_stamp(Stamp stamp) { stamp_ = stamp; }  // in place of the file's
  // Writes the remaining pages. Until commit(), readers see the file as it was.
  absl::Status prepare();
  // Makes the transaction durable, with an ID of at least `min_txid`. After an error the file has
  // either state. REQUIRES: prepare() succeeded.
  absl::Status commit(uint64_t min_txid);

 private:
  void begin(std::string_view name);
  void add_large(std::string_view key, std::string_view value);
  void add_whole(std::string_view key, std::string_view value);
  void flush_large();
  void flush_whole();
  void drop_leaves_before(size_t index);
  void end_splice();
  void end_whole();
  void replace(const Child& page);

  base::File& file_;
  FileState& state_;
  const Placed placed_;
  PageWriter pages_;
  std::map<std::string, StoredBucket, std::less<>> buckets_;
  std::vector<Extent> replaced_;
  uint32_t replaced_sum_ = 0;
  Child root_;
  Stamp stamp_ = state_.layout.stamp;
  std::optional<Layout> prepared_;

  // Of the current bucket.
  std::string bucket_, last_key_;  // the first is empty between buckets
  PageBuilder leaf_{kLeafFlag};
  size_t next_old_ = 0;  // the first old leaf that has not been passed
  // Of the large bucket.
  std::optional<Tree::Splice> splice_;
  Tree::Change change_;
  size_t leaf_limit_ = kLeafLimit;
  // Of a bucket that is given whole.
  StoredBucket before_, after_;
};

}  // namespace keelson::bbolt
