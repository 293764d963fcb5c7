// Reads a database file that may be corrupt. Every page number, offset and key order is checked
// before use, so corruption yields DataLoss, never a crash or an endless walk. I/O errors keep the
// code of their errno. Pages may be of any size that a machine has.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "backends/storage/bbolt/file_state.h"

namespace keelson::bbolt {

// One thread.
class Reader {
 public:
  // Called with each row; the views are valid during the call. False ends the walk.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;

  // The older state is intact until the next transaction, so it is offered only if it has a
  // checksum that can tell.
  enum class State : uint8_t { kNewest, kOlder };
  // Picks among the valid meta pages by their transaction, and reads the root bucket. `file`
  // outlives the reader.
  static absl::StatusOr<std::unique_ptr<Reader>> open(base::File& file,
                                                      State state = State::kNewest);
  // Needs only a meta page, so it works on a file that cannot be opened.
  static Stamp newest_stamp(base::File& file);

  uint64_t txid() const { return txid_; }
  uint64_t pages() const { return pages_; }  // the file's high-water mark, in pages
  size_t page_size() const { return page_size_; }
  uint64_t meta_page() const { return meta_page_; }  // which of the two is in effect
  Layout layout() const { return {root_, pages_, sum_, tree_sum_, stamp_}; }
  std::vector<std::string> buckets() const;  // ascending
  bool has(std::string_view bucket) const;

  // Reads all pages and verifies their checksum. OK for a file without one, that is, a file that
  // another program wrote or modified.
  absl::Status check();
  // The same without reading the leaves of bucket `large` again: BucketScan has described them.
  // Returns what a Transaction needs, in which all unused pages await their release. The checksum
  // there is a tree sum, which mirror_meta_page() must store first. REQUIRES: pages of kPageSize.
  absl::StatusOr<FileState> load_state(std::string_view large, std::vector<Child> leaves);

  // Whether BulkWriter wrote the file and bbolt has not changed it: then every page is in use,
  // while each transaction of bbolt frees at least the old root. May read all pages; false on
  // damage.
  bool bulk_written();

  // Rows of a bucket in ascending order; none for a bucket that is not there. OK if the walk
  // finished or the visitor ended it. On an error, the preceding rows have been visited.
  absl::Status rows(std::string_view bucket, const Visitor& visit);

  // Makes rows() free the pages of this bucket as it reads them, so it can be read only once.
  void consume(std::string_view bucket) { consumed_ = bucket; }

  // The leaves of a bucket in key order, from its branches alone. None if the bucket is inline or
  // not there. They have only their first key and page number. The branches are added to
  // `branches`.
  absl::StatusOr<std::vector<Child>> leaves(std::string_view bucket,
                                            std::vector<Child>* branches = nullptr);

 private:
  struct Bucket {
    std::string name;
    uint64_t root = 0;
    std::string inline_page;  // when root is 0
  };
  // State of one walk.
  struct Walk {
    const Visitor& visit;
    std::string last_key;
    bool any = false, stopped = false;
    uint64_t pages_left = 0;              // ends a walk over pages that refer to each other
    std::vector<Child>* pages = nullptr;  // gets those that are read
    bool consumes = false;
  };

  explicit Reader(base::File& file) : file_(file) {}
  absl::Status read_meta(State state);
  absl::Status read_root(uint64_t root);
  absl::Status load(uint64_t page, std::string& out);
  absl::Status descend(std::vector<Child>& level, uint64_t& pages_left,
                       std::vector<Child>* branches);
  absl::Status describe_tree(uint64_t root, std::vector<Child>& out);
  absl::Status add_to_file_sum(Extent extent, uint32_t& sum);
  absl::Status compare_sum(uint32_t sum) const;
  absl::Status walk(uint64_t page, int depth, Walk& state);
  static absl::Status visit_leaf(const std::vector<Element>& elements, Walk& state);

  base::File& file_;
  size_t page_size_ = 0;
  uint64_t pages_ = 0, txid_ = 0, root_ = 0, meta_page_ = 0;
  std::optional<uint32_t> sum_;  // as in Layout
  bool tree_sum_ = false;
  Stamp stamp_;
  std::vector<Bucket> buckets_;
  std::string consumed_;
  // Leaves lie one behind the other in files of our writer: they are read a window at a time, which
  // grows while the reads are sequential.
  std::string window_;
  uint64_t window_at_ = 0;  // its first page
};

}  // namespace keelson::bbolt
