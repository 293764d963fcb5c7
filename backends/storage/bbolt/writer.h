// Writes a whole database file from sorted rows, bucket by bucket, in one pass.
//
// The pages come in their order but for the first two, which say where the others are. So that a
// file can be given from its first byte on, a writer without an output only finds its layout; it
// looks at sizes and leaves values unread.
//
// Memory stays bounded by one leaf, one write buffer and one branch entry per leaf (its first key
// and page number). Nothing is durable until the caller syncs the file. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/file.h"
#include "backends/storage/bbolt/pages.h"

namespace keelson::bbolt {

// The first two pages: page 0 with `txid`, page 1 with `txid` - 1, as a snapshot copy of etcd has
// them. They go to the file's beginning. REQUIRES: txid > 0.
std::string head_pages(uint64_t txid, const Layout& layout);

// Layout::sum for a file that was written without one. REQUIRES: pages of kPageSize, as ours.
absl::Status write_sum(base::File& file, uint32_t sum);

// The value of a bucket whose only leaf is `leaf`. REQUIRES: leaf.size() <= kMaxInlineBucket.
std::string inline_bucket(const PageBuilder& leaf);

class BulkWriter {
 public:
  // Each call's pages begin where those of the call before ended.
  using Output = PageWriter::Output;

  // Without an output, only the layout is found.
  explicit BulkWriter(Output output = {});
  BulkWriter(const BulkWriter&) = delete;
  BulkWriter& operator=(const BulkWriter&) = delete;

  // Buckets come in ascending byte order of their names, rows in ascending order of their keys,
  // both unique (checked: a violation is a bug of ours). Keys are non-empty and at most 32,768
  // bytes. The first error is kept and returned by every later call.
  absl::Status begin_bucket(std::string_view name);
  absl::Status add(std::string_view key, std::string_view value);
  absl::Status end_bucket();

  // Writes the root; what is left to write are the head pages. Last call.
  absl::Status finish(Layout& layout);

 private:
  Output with_sum(Output output);
  void flush_leaf();

  PageBuilder leaf_;             // of the bucket being written
  PageBuilder root_{kLeafFlag};  // the top-level leaf: one element per bucket
  std::optional<uint32_t> sum_;
  PageWriter pages_;
  std::vector<Child> leaves_;
  bool in_bucket_ = false;
  std::string bucket_, last_key_;
};

}  // namespace keelson::bbolt
