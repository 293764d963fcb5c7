#include "backends/storage/bbolt/writer.h"

#include <utility>

#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/tree.h"

namespace keelson::bbolt {

std::string head_pages(uint64_t txid, const Layout& layout) {
  KEELSON_CHECK(txid > 0, "page 1 carries the transaction before");
  return meta_page(txid, layout, 0) + meta_page(txid - 1, layout, 1);
}

absl::Status write_sum(base::File& file, uint32_t sum) {
  KEELSON_RETURN_IF_ERROR(write_sum(file, 0, {.sum = sum}));
  return write_sum(file, 1, {.sum = sum});
}

std::string inline_bucket(const PageBuilder& leaf) {
  KEELSON_CHECK(leaf.size() <= kMaxInlineBucket, "only a small bucket is inline");
  std::string value = bucket_header(0);
  leaf.append_image(0, value);
  return value;
}

BulkWriter::BulkWriter(Output output)
    : leaf_(kLeafFlag, /*sizes_only=*/!output), pages_(with_sum(std::move(output))) {}

BulkWriter::Output BulkWriter::with_sum(Output output) {
  if (!output) return {};
  sum_ = 0;
  return [this, output = std::move(output)](uint64_t offset, std::string_view pages) {
    sum_ = base::crc32c(*sum_, pages);
    return output(offset, pages);
  };
}

absl::Status BulkWriter::begin_bucket(std::string_view name) {
  KEELSON_CHECK(!in_bucket_, "bucket within a bucket");
  KEELSON_CHECK(bucket_.empty() || std::string_view(bucket_) < name, "buckets out of order");
  in_bucket_ = true;
  bucket_ = std::string(name);
  last_key_.clear();
  leaves_.clear();
  leaf_.clear();
  return pages_.error();
}

absl::Status BulkWriter::add(std::string_view key, std::string_view value) {
  KEELSON_CHECK(in_bucket_, "row outside a bucket");
  if (leaf_.count() > 0 && !leaf_.fits(key.size() + value.size(), kLeafLimit)) flush_leaf();
  leaf_.add(key, value);
  KEELSON_CHECK(std::string_view(last_key_) < key, "rows out of order");
  last_key_.assign(key);
  return pages_.error();
}

void BulkWriter::flush_leaf() {
  leaves_.push_back(pages_.write(leaf_));
  leaf_.clear();
}

absl::Status BulkWriter::end_bucket() {
  KEELSON_CHECK(in_bucket_, "end without a bucket");
  in_bucket_ = false;
  if (leaves_.empty() && leaf_.size() <= kMaxInlineBucket) {
    root_.add(bucket_, inline_bucket(leaf_), kBucketElement);
    return pages_.error();
  }
  if (leaf_.count() > 0) flush_leaf();
  const Tree empty;
  const uint64_t root = empty.root_after(empty.prepare({0, 0, std::move(leaves_)}, pages_));
  root_.add(bucket_, bucket_header(root), kBucketElement);
  return pages_.error();
}

absl::Status BulkWriter::finish(Layout& layout) {
  KEELSON_CHECK(!in_bucket_, "finish within a bucket");
  const uint64_t root = pages_.write(root_).page;
  pages_.flush();
  layout = {root, pages_.free().end(), sum_};
  return pages_.error();
}

}  // namespace keelson::bbolt
