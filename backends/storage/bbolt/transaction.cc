#include "backends/storage/bbolt/transaction.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/bbolt/writer.h"

namespace keelson::bbolt {

namespace {
// A smaller leaf of a bucket that is given whole is joined with the next.
constexpr size_t kMinLeafSize = kPageSize / 4;
// A leaf of the large bucket is cut short to fill a free extent of at least this many pages.
constexpr uint64_t kMinFilledExtent = kLeafLimit / kPageSize / 2;
}  // namespace

Transaction::Transaction(base::File& file, FileState& state, Placed placed)
    : file_(file),
      state_(state),
      placed_(std::move(placed)),
      pages_([&file](uint64_t at, std::string_view pages) { return file.write_at(at, pages); },
             state.free),
      buckets_(state.buckets) {
  KEELSON_CHECK(state.layout.sum && state.layout.tree_sum, "the checksum ignores free pages");
}

void Transaction::replace(const Child& page) {
  replaced_.push_back(page.extent());
  replaced_sum_ += page.crc;
}

void Transaction::begin(std::string_view name) {
  KEELSON_CHECK(bucket_.empty() && !prepared_, "bucket within a bucket");
  bucket_ = name;
  last_key_.clear();
  leaf_.clear();
}

void Transaction::begin_bucket(std::string_view name) {
  begin(name);
  before_ = std::move(buckets_[bucket_]);
  after_ = {};
  next_old_ = 0;
}

void Transaction::begin_splice(std::string_view name, size_t begin_leaf, size_t end_leaf) {
  KEELSON_CHECK(change_.empty(), "a transaction has one splice");
  begin(name);
  splice_ = {begin_leaf, end_leaf, {}};
  next_old_ = begin_leaf;
}

absl::Status Transaction::add(std::string_view key, std::string_view value) {
  KEELSON_CHECK(!bucket_.empty(), "row outside a bucket");
  KEELSON_CHECK(std::string_view(last_key_) < key, "rows out of order");
  last_key_.assign(key);
  splice_ ? add_large(key, value) : add_whole(key, value);
  return pages_.error();
}

void Transaction::end_bucket() {
  KEELSON_CHECK(!bucket_.empty(), "end without a bucket");
  splice_ ? end_splice() : end_whole();
  splice_.reset();
  bucket_.clear();
}

// --- The large bucket ---

void Transaction::add_large(std::string_view key, std::string_view value) {
  if (!leaf_.fits(key.size() + value.size(), leaf_limit_)) flush_large();
  leaf_.add(key, value);
  if (leaf_.count() > 1) return;
  const Extent room = pages_.free().lowest(std::max(leaf_.pages(), kMinFilledExtent));
  leaf_limit_ = std::min(room.count, kLeafLimit / kPageSize) * kPageSize;
}

void Transaction::flush_large() {
  if (leaf_.count() == 0) return;
  const uint64_t page = splice_->pages.emplace_back(pages_.write(leaf_)).page;
  leaf_.each_value([&](std::string_view key, size_t position, size_t size) {
    placed_(key, page * kPageSize + position, size);
  });
  leaf_.clear();
}

void Transaction::drop_leaves_before(size_t index) {
  for (; next_old_ < index; ++next_old_) replace(state_.large.leaves()[next_old_]);
}

void Transaction::keep_leaf(size_t index) {
  KEELSON_CHECK(splice_ && next_old_ <= index && index < splice_->end, "leaves are kept in order");
  flush_large();
  drop_leaves_before(index);
  splice_->pages.push_back(state_.large.leaves()[next_old_++]);
}

// The bucket is inline only while it is empty, since a row in the root would move every time.
void Transaction::end_splice() {
  flush_large();
  drop_leaves_before(splice_->end);
  StoredBucket& bucket = buckets_[bucket_];
  if (splice_->begin == splice_->end && splice_->pages.empty() && !bucket.value.empty()) return;
  change_ = state_.large.prepare(*std::move(splice_), pages_);
  for (const Child& page : state_.large.branches_replaced_by(change_)) replace(page);
  for (const Child& page : std::exchange(bucket.other_pages, {})) replace(page);
  const uint64_t root = state_.large.root_after(change_);
  bucket.value = root == 0 ? inline_bucket(leaf_) : bucket_header(root);
}

// --- Buckets that are given whole ---

void Transaction::add_whole(std::string_view key, std::string_view value) {
  // Ending a leaf where an old one began keeps one change from shifting all later leaves.
  const std::vector<StoredBucket::Leaf>& old = before_.leaves;
  bool old_start = false;
  for (; next_old_ < old.size() && old[next_old_].place.first_key <= key; ++next_old_)
    old_start = true;
  // New leaves keep room for the rows that a split of the one before may hand on.
  const size_t limit = next_old_ < old.size() ? kPageSize : kPageSize - kMinLeafSize;
  if ((old_start && leaf_.size() > kMinLeafSize) || !leaf_.fits(key.size() + value.size(), limit))
    flush_whole();
  leaf_.add(key, value);
}

void Transaction::flush_whole() {
  if (leaf_.count() == 0) return;
  const auto old = std::ranges::lower_bound(
      before_.leaves, leaf_.first_key(), {},
      [](const StoredBucket::Leaf& each) -> const std::string& { return each.place.first_key; });
  if (old != before_.leaves.end() && *old->rows == leaf_) {
    after_.leaves.push_back(*old);
  } else {
    after_.leaves.push_back({std::make_shared<const PageBuilder>(leaf_), pages_.write(leaf_)});
  }
  leaf_.clear();
}

void Transaction::end_whole() {
  const bool small = after_.leaves.empty() && leaf_.size() <= kMaxInlineBucket;
  if (!small) flush_whole();
  const auto rows = &StoredBucket::Leaf::rows;
  if (!small && std::ranges::equal(before_.leaves, after_.leaves, {}, rows, rows)) {
    buckets_[bucket_] = std::move(before_);
    return;
  }
  Tree::Splice all;
  std::set<uint64_t> kept;
  for (const StoredBucket::Leaf& leaf : after_.leaves) {
    all.pages.push_back(leaf.place);
    kept.insert(leaf.place.page);
  }
  for (const StoredBucket::Leaf& leaf : before_.leaves) {
    if (!kept.contains(leaf.place.page)) replace(leaf.place);
  }
  for (const Child& page : before_.other_pages) replace(page);
  const Tree empty;
  const Tree::Change change = empty.prepare(std::move(all), pages_);
  for (size_t level = 1; level < change.size(); ++level)
    std::ranges::copy(change[level].pages, std::back_inserter(after_.other_pages));
  after_.value = small ? inline_bucket(leaf_) : bucket_header(empty.root_after(change));
  buckets_[bucket_] = std::move(after_);
}

// --- The end ---

absl::Status Transaction::write_pages() {
  pages_.flush();
  return pages_.error();
}

absl::Status Transaction::prepare() {
  KEELSON_CHECK(bucket_.empty() && !prepared_, "prepared once, after the last bucket");
  PageBuilder root(kLeafFlag);
  for (const auto& [name, bucket] : buckets_) root.add(name, bucket.value, kBucketElement);
  for (const Child& page : state_.root_pages) replace(page);
  root_ = pages_.write(root);
  pages_.flush();
  const Layout layout{root_.page, pages_.free().end(),
                      *state_.layout.sum - replaced_sum_ + pages_.tree_sum(), true, stamp_};
  absl::Status error = pages_.error();
  // The checksum lies in another sector than the rest of its meta page. It becomes durable first,
  // while that page is still the older one, so that a torn write cannot make the two disagree.
  if (error.ok() && state_.txid != 0) error = write_sum(file_, 1 - state_.meta_page, layout);
  if (error.ok()) prepared_ = layout;
  return error;
}

absl::Status Transaction::commit(uint64_t min_txid) {
  KEELSON_CHECK(prepared_.has_value(), "the pages come before the meta page");
  const bool first = state_.txid == 0;
  // bbolt writes transaction N into meta page N mod 2, which then is the older one.
  const uint64_t page = first ? 0 : 1 - state_.meta_page;
  uint64_t txid = std::max(state_.txid + 1, min_txid);
  if (txid % 2 != page) ++txid;
  if (!first) KEELSON_RETURN_IF_ERROR(file_.sync_data());
  KEELSON_RETURN_IF_ERROR(file_.write_at(
      page * kPageSize, first ? head_pages(txid, *prepared_) : meta_page(txid, *prepared_, page)));
  KEELSON_RETURN_IF_ERROR(first ? file_.sync_all() : file_.sync_data());
  state_.layout = *prepared_;
  state_.meta_page = page;
  state_.older_txid = first ? txid : state_.txid;
  state_.txid = txid;
  if (!change_.empty()) state_.large.apply(std::move(change_));
  state_.buckets = std::move(buckets_);
  state_.root_pages = {root_};
  state_.free = std::move(pages_.free());
  for (const Extent& extent : replaced_) state_.replaced_pages += extent.count;
  state_.replaced.push_back({txid, std::move(replaced_)});
  return absl::OkStatus();
}

}  // namespace keelson::bbolt
