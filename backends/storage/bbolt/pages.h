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

namespace keelson::bbolt {

// What the first two pages say of the others.
struct Layout {
  uint64_t root = 0;   // the page of the bucket that holds the buckets
  uint64_t pages = 0;  // all of them
  // Of all but these two, CRC-32C: what Reader::check() looks at. None: they are yet to be written.
  std::optional<uint32_t> sum;
  uint64_t size() const { return pages * kPageSize; }
  friend bool operator==(const Layout&, const Layout&) = default;
};

// The meta page with number `id`, 0 or 1. Its last kSumSize bytes hold Layout::sum.
std::string meta_page(uint64_t txid, const Layout& layout, uint64_t id);
// Writes only those bytes.
base::IoError write_sum(base::File& file, uint64_t id, uint32_t sum);

// The value of a bucket in the root: its root page, or 0 before an inline leaf.
std::string bucket_header(uint64_t root);

// A page below a branch.
struct Child {
  std::string first_key;
  uint64_t page = 0;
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

// Gives pages consecutive numbers and writes them in large pieces. The first error is kept.
class PageWriter {
 public:
  // Takes some pages; each call's begin where those of the call before ended.
  using Output = std::function<base::IoError(uint64_t offset, std::string_view pages)>;

  // Continues after `pages` pages with the checksum `sum`. Without an output it only counts.
  explicit PageWriter(Output output, uint64_t pages = 2, uint32_t sum = 0)
      : output_(std::move(output)), next_page_(pages), buffer_at_(pages), sum_(sum) {}

  uint64_t write(const PageBuilder& page);  // returns its number
  // Writes what is buffered, and returns the file's layout with this root.
  Layout finish(uint64_t root);
  const base::IoError& error() const { return error_; }

 private:
  void flush();

  const Output output_;
  base::IoError error_;
  std::string buffer_;
  uint64_t next_page_, buffer_at_;
  uint32_t sum_;  // of the pages before buffer_
};

// The branches above leaves that are added from left to right. A full branch is written once; only
// the right edge is written again as the tree grows.
class Branches {
 public:
  void add_leaf(Child leaf) { levels_.front().push_back(std::move(leaf)); }
  bool empty() const { return levels_.front().empty(); }
  // Returns the root, which is the leaf itself if there is only one. REQUIRES: !empty().
  uint64_t write(PageWriter& out);

 private:
  void write_full(size_t level, PageWriter& out);

  // From the leaves up: the pages that have no full branch above them yet.
  std::vector<std::vector<Child>> levels_{1};
};

// Views into a page.
struct Element {
  uint32_t flags = 0;
  std::string_view key, value;
  uint64_t child = 0;
};
// DataLoss if an element lies outside of `page` or out of place. REQUIRES: a whole page header.
absl::Status parse_page(std::string_view page, uint16_t flags, std::vector<Element>& out);
absl::Status corrupt_page(uint64_t page, std::string_view reason);

}  // namespace keelson::bbolt
