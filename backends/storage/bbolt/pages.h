// Builds and parses single pages of the database file, and writes runs of them. One thread each.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/free_pages.h"

namespace keelson::bbolt {

// Ties a state to the log that it came from. It follows bbolt's fields in the meta page, where
// other programs write zeros.
struct Stamp {
  uint64_t index = 0;    // of the last entry in the state; 0: there is no stamp
  uint32_t log_crc = 0;  // the log's running checksum at a synced record, that entry's or a later
  friend bool operator==(const Stamp&, const Stamp&) = default;
};

// What the first two pages say of the others.
struct Layout {
  uint64_t root = 0;   // the page of the bucket that holds the buckets
  uint64_t pages = 0;  // all of them
  // What Reader::check() compares. A file that was written whole has the CRC-32C of all pages but
  // these two. One whose free pages are reused has a tree sum: the sum of Child::crc over all pages
  // that the root leads to.
  std::optional<uint32_t> sum;
  bool tree_sum = false;
  Stamp stamp = {};
  uint64_t size() const { return pages * kPageSize; }
  friend bool operator==(const Layout&, const Layout&) = default;
};

// The meta page with number `id`, 0 or 1. Its last kSumSize bytes hold Layout::sum.
std::string meta_page(uint64_t txid, const Layout& layout, uint64_t id);
// Writes only those bytes.
absl::Status write_sum(base::File& file, uint64_t id, const Layout& layout);

// The value of a bucket in the root: its root page, or 0 before an inline leaf.
std::string bucket_header(uint64_t root);

// A leaf or a branch in the file, with its overflow pages.
struct Child {
  std::string first_key;
  uint64_t page = 0;
  uint32_t pages = 0;
  uint32_t crc = 0;  // CRC-32C of all its pages
  uint32_t elements = 0;
  uint32_t bytes = 0;  // without the padding

  Extent extent() const { return {page, pages}; }
};

// The elements of one leaf or branch, which may need overflow pages.
class PageBuilder {
 public:
  // With `sizes_only`, no bytes are kept of a page that is too large to be inline.
  explicit PageBuilder(uint16_t flags, bool sizes_only = false)
      : flags_(flags), sizes_only_(sizes_only) {}

  void add(std::string_view key, std::string_view value, uint32_t flags = 0);  // to a leaf
  void add(const Child& child);                                                // to a branch
  void clear();

  size_t count() const { return elements_.size(); }
  size_t size() const { return kPageHeaderSize + count() * kElementSize + byte_count_; }
  uint64_t pages() const { return (size() + kPageSize - 1) / kPageSize; }
  // Whether an element with `more` bytes keeps size() within `limit`.
  bool fits(size_t more, size_t limit) const {
    return size() + kElementSize + more <= limit && count() < kMaxPageCount;
  }
  const std::string& first_key() const { return first_key_; }
  // Calls `visit` with each key, and the position and size of its value in the page.
  void each_value(const std::function<void(std::string_view, size_t, size_t)>& visit) const;
  // Appends size() bytes. An inline leaf has `id` 0.
  void append_image(uint64_t id, std::string& out) const;
  friend bool operator==(const PageBuilder&, const PageBuilder&) = default;

 private:
  struct Element {
    uint32_t flags = 0;
    uint32_t key_size = 0, value_size = 0;  // value_size is 0 in a branch
    uint64_t child = 0;                     // branches only
    friend bool operator==(const Element&, const Element&) = default;
  };
  void add(Element element, std::string_view key, std::string_view value);

  uint16_t flags_;
  bool sizes_only_;
  std::vector<Element> elements_;
  size_t byte_count_ = 0;
  std::string bytes_, first_key_;
};

// Allocates pages, and writes adjacent ones in large pieces. The first error is kept.
class PageWriter {
 public:
  using Output = std::function<absl::Status(uint64_t offset, std::string_view pages)>;

  // Without an output it only allocates.
  explicit PageWriter(Output output, FreePages free = FreePages())
      : output_(std::move(output)), free_(std::move(free)) {}

  Child write(const PageBuilder& page);
  void flush();
  const absl::Status& error() const { return error_; }
  FreePages& free() { return free_; }
  uint32_t tree_sum() const { return tree_sum_; }  // of the pages written

 private:
  const Output output_;
  FreePages free_;
  absl::Status error_;
  std::string buffer_;
  uint64_t buffer_at_ = 0;  // its first page
  uint32_t tree_sum_ = 0;
};

// Views into a page.
struct Element {
  uint32_t flags = 0;
  std::string_view key, value;
  uint64_t child = 0;
};
// DataLoss if an element lies outside of `page` or out of place. REQUIRES: a whole page header.
absl::Status parse_page(std::string_view page, uint16_t flags, std::vector<Element>& out);
// Describes the pages of `image`, which parse_page() has split into `elements`.
Child describe_page(std::string_view image, size_t page_size, const std::vector<Element>& elements);
// Reads a page that this process has described earlier. DataLoss if it has changed since.
absl::Status read_page(base::File& file, const Child& page, std::string& out);
// The same check for bytes that were read otherwise.
absl::Status check_page(const Child& page, std::string_view image);
absl::Status corrupt_page(uint64_t page, std::string_view reason);

}  // namespace keelson::bbolt
