#include "backends/storage/bbolt/transaction.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "backends/storage/bbolt/writer.h"

namespace keelson::bbolt {

namespace {
// A smaller leaf of a bucket that is given whole is joined with the next.
constexpr size_t kMinLeafSize = kPageSize / 4;
}  // namespace

uint64_t FileState::bucket_bytes() const {
  uint64_t pages = 0;
  for (const auto& [name, bucket] : buckets) {
    for (const WrittenBucket::Leaf& leaf : bucket.leaves) pages += leaf.rows->pages();
  }
  return pages * kPageSize;
}

Transaction::Transaction(base::File& file, FileState state, Placed placed)
    : file_(file),
      state_(std::move(state)),
      placed_(std::move(placed)),
      pages_([&file](uint64_t at, std::string_view pages) { return file.write_at(at, pages); },
             state_.layout.pages, state_.layout.sum.value_or(0)) {
  KEELSON_CHECK(state_.layout.sum.has_value(), "the checksum continues the file's");
}

void Transaction::begin_bucket(std::string_view name, bool growing) {
  KEELSON_CHECK(!in_bucket_ && !prepared_, "bucket within a bucket");
  KEELSON_CHECK(std::string_view(bucket_) < name, "buckets out of order");
  in_bucket_ = true;
  growing_ = growing;
  bucket_ = std::string(name);
  last_key_.clear();
  leaf_.clear();
  if (growing) return;
  before_ = std::exchange(state_.buckets[bucket_], {});
  after_ = {};
  next_before_ = 0;
  changed_ = false;
}

base::IoError Transaction::add(std::string_view key, std::string_view value) {
  KEELSON_CHECK(in_bucket_, "row outside a bucket");
  KEELSON_CHECK(std::string_view(last_key_) < key, "rows out of order");
  last_key_.assign(key);
  const size_t size = key.size() + value.size();
  if (growing_) {
    if (leaf_.count() > 0 && !leaf_.fits(size, kLeafLimit)) flush_growing();
  } else {
    // Ending a leaf where an old one began keeps one change from shifting all later leaves.
    bool old_start = false;
    for (; next_before_ < before_.leaves.size() &&
           before_.leaves[next_before_].rows->first_key() <= key;
         ++next_before_) {
      old_start = true;
    }
    // New leaves keep room for the rows that a split of the one before may hand on.
    const size_t limit =
        next_before_ < before_.leaves.size() ? kPageSize : kPageSize - kMinLeafSize;
    const bool ends = (old_start && leaf_.size() > kMinLeafSize) || !leaf_.fits(size, limit);
    if (ends && leaf_.count() > 0) flush_whole();
  }
  leaf_.add(key, value);
  return pages_.error();
}

void Transaction::flush_growing() {
  const uint64_t page = pages_.write(leaf_);
  leaf_.each_value([&](std::string_view key, size_t position, size_t size) {
    placed_(key, page * kPageSize + position, size);
  });
  state_.growing.add_leaf({leaf_.first_key(), page});
  leaf_.clear();
}

void Transaction::flush_whole() {
  const auto old = std::ranges::lower_bound(
      before_.leaves, leaf_.first_key(), {},
      [](const WrittenBucket::Leaf& each) -> const std::string& { return each.rows->first_key(); });
  if (old != before_.leaves.end() && *old->rows == leaf_) {
    after_.leaves.push_back(*old);
  } else {
    after_.leaves.push_back({std::make_shared<const PageBuilder>(leaf_), pages_.write(leaf_)});
    changed_ = true;
  }
  leaf_.clear();
}

uint64_t Transaction::root_of_whole() {
  if (!changed_ && after_.leaves.size() == before_.leaves.size()) return before_.root;
  Branches branches;
  for (const WrittenBucket::Leaf& leaf : after_.leaves)
    branches.add_leaf({leaf.rows->first_key(), leaf.page});
  return branches.write(pages_);
}

void Transaction::end_bucket() {
  KEELSON_CHECK(in_bucket_, "end without a bucket");
  in_bucket_ = false;
  // The growing bucket is inline only while it is empty: a row must not move later.
  const bool small = growing_ ? state_.growing.empty() && leaf_.count() == 0
                              : after_.leaves.empty() && leaf_.size() <= kMaxInlineBucket;
  if (small) return root_.add(bucket_, inline_bucket(leaf_), kBucketElement);
  if (growing_) {
    if (leaf_.count() > 0) flush_growing();
    return root_.add(bucket_, bucket_header(state_.growing.write(pages_)), kBucketElement);
  }
  if (leaf_.count() > 0) flush_whole();
  after_.root = root_of_whole();
  root_.add(bucket_, bucket_header(after_.root), kBucketElement);
  state_.buckets[bucket_] = std::move(after_);
}

base::IoError Transaction::prepare() {
  KEELSON_CHECK(!in_bucket_ && !prepared_, "prepared once, after the last bucket");
  state_.layout = pages_.finish(pages_.write(root_));
  prepared_ = pages_.error().ok();
  if (!prepared_ || state_.txid == 0) return pages_.error();
  // The checksum lies in another sector than the rest of its meta page. It becomes durable first,
  // while that page is still the older one, so that a torn write cannot make the two disagree.
  base::IoError error = write_sum(file_, 1 - state_.meta_page, *state_.layout.sum);
  prepared_ = error.ok();
  return error;
}

base::IoError Transaction::commit(uint64_t min_txid) {
  KEELSON_CHECK(prepared_, "the pages come before the meta page");
  const bool first = state_.txid == 0;
  // bbolt writes transaction N into meta page N mod 2, which then is the older one.
  state_.meta_page = first ? 0 : 1 - state_.meta_page;
  state_.txid = std::max(state_.txid + 1, min_txid);
  if (state_.txid % 2 != state_.meta_page) ++state_.txid;
  if (first) {
    const base::IoError error = file_.write_at(0, head_pages(state_.txid, state_.layout));
    return error.ok() ? file_.sync_all() : error;
  }
  const base::IoError error = file_.sync_data();
  return error.ok() ? sync_meta_page(file_, state_) : error;
}

base::IoError sync_meta_page(base::File& file, const FileState& state) {
  const base::IoError error = file.write_at(state.meta_page * kPageSize,
                                            meta_page(state.txid, state.layout, state.meta_page));
  return error.ok() ? file.sync_data() : error;
}

}  // namespace keelson::bbolt
