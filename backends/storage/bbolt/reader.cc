#include "backends/storage/bbolt/reader.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/storage/bbolt/format.h"

namespace keelson::bbolt {

namespace {
constexpr size_t kWindow = size_t{1} << 20;  // many pages of any size
constexpr int kMaxDepth = 32;                // 2 keys a page would still address more than any disk

struct Meta {
  uint64_t root = 0, pages = 0, txid = 0;
  size_t page_size = 0;
  std::optional<uint32_t> sum;
  uint64_t id = 0;
  bool tree_sum = false;
  Stamp stamp = {};
};

// The meta page `id` in `head`, the beginning of the file, if pages were of `page_size`.
bool parse_meta(std::string_view head, uint64_t id, size_t page_size, Meta& out) {
  const size_t begin = id * page_size;
  if (head.size() < begin + kPageHeaderSize + kMetaSize) return false;
  const char* page = head.data() + begin;
  const char* at = page + kPageHeaderSize;
  if (base::load_le16(page + 8) != kMetaFlag || base::load_le32(at) != kMagic ||
      base::load_le32(at + 4) != kVersion || base::load_le32(at + 8) != page_size) {
    return false;
  }
  if (base::load_le64(at + 56) != base::fnv1a64({at, 56})) return false;
  out = {base::load_le64(at + 16),
         base::load_le64(at + 40),
         base::load_le64(at + 48),
         page_size,
         std::nullopt,
         id};
  const char* end = page + kPageSize - kSumSize;
  if (page_size != kPageSize || head.size() < begin + kPageSize) return true;
  out.stamp = {base::load_le64(at + kMetaSize), base::load_le32(at + kMetaSize + 8)};
  out.tree_sum = base::load_le32(end) == kTreeSumMark;
  if (out.tree_sum || base::load_le32(end) == kFileSumMark) out.sum = base::load_le32(end + 4);
  return true;
}

// Where the second one is follows from the page size, which the first one names; without that one
// each size is tried.
bool find_meta(std::string_view head, Reader::State state, Meta& out) {
  for (size_t page_size = kMinPageSize; page_size <= kMaxPageSize; page_size *= 2) {
    Meta metas[2];
    const bool first = parse_meta(head, 0, page_size, metas[0]);
    const bool second = parse_meta(head, 1, page_size, metas[1]);
    if (!first && !second) continue;
    const int newest = !first || (second && metas[1].txid > metas[0].txid) ? 1 : 0;
    const bool older = state == Reader::State::kOlder;
    out = metas[older ? 1 - newest : newest];
    return !older || (first && second && out.sum.has_value());
  }
  return false;
}
}  // namespace

absl::StatusOr<std::unique_ptr<Reader>> Reader::open(base::File& file, State state) {
  std::unique_ptr<Reader> reader(new Reader(file));
  KEELSON_RETURN_IF_ERROR(reader->read_meta(state));
  return reader;
}

Stamp Reader::newest_stamp(base::File& file) {
  std::string head;
  Meta meta;
  const bool found =
      file.read_at(0, 2 * kPageSize, head).ok() && find_meta(head, State::kNewest, meta);
  return found ? meta.stamp : Stamp();
}

absl::Status Reader::read_meta(State state) {
  std::string head;
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file_.size());
  KEELSON_RETURN_IF_ERROR(file_.read_at(0, kMaxPageSize + kPageHeaderSize + kMetaSize, head));
  Meta meta;
  if (size < 3 * kMinPageSize) {
    return absl::DataLossError("database file of " + std::to_string(size) + " bytes is too short");
  }
  if (!find_meta(head, state, meta))
    return absl::DataLossError("database file has no valid meta page");
  if (meta.pages > size / meta.page_size)
    return absl::DataLossError("database file is shorter than its meta page says");
  page_size_ = meta.page_size;
  pages_ = meta.pages;
  txid_ = meta.txid;
  root_ = meta.root;
  sum_ = meta.sum;
  tree_sum_ = meta.tree_sum;
  stamp_ = meta.stamp;
  meta_page_ = meta.id;
  return read_root(meta.root);
}

absl::Status Reader::read_root(uint64_t root) {
  absl::Status header_status;
  Visitor take = [&](std::string_view key, std::string_view value) {
    Bucket bucket{std::string(key), 0, {}};
    if (value.size() < kBucketHeaderSize) {
      header_status = absl::DataLossError("bucket " + bucket.name + " has a truncated header");
      return false;
    }
    bucket.root = base::load_le64(value.data());
    if (bucket.root == 0) bucket.inline_page = std::string(value.substr(kBucketHeaderSize));
    buckets_.push_back(std::move(bucket));
    return true;
  };
  Walk state{take, {}, false, false, pages_};
  KEELSON_RETURN_IF_ERROR(walk(root, 0, state));
  return header_status;
}

absl::Status Reader::describe_tree(uint64_t root, std::vector<Child>& out) {
  if (root == 0) return absl::OkStatus();
  const Visitor skip = [](std::string_view, std::string_view) { return true; };
  Walk state{skip, {}, false, false, pages_, &out};
  return walk(root, 0, state);
}

absl::Status Reader::add_to_file_sum(Extent extent, uint32_t& sum) {
  std::string pages;
  const uint64_t end = extent.end() * page_size_;
  for (uint64_t at = extent.page * page_size_; at < end; at += pages.size()) {
    KEELSON_RETURN_IF_ERROR(file_.read_at(at, std::min<uint64_t>(kWindow, end - at), pages));
    if (pages.empty()) return absl::DataLossError("database file is truncated");
    sum = base::crc32c(sum, pages);
  }
  return absl::OkStatus();
}

absl::Status Reader::compare_sum(uint32_t sum) const {
  return !sum_ || sum == *sum_ ? absl::OkStatus()
                               : absl::DataLossError("database file is corrupt: checksum mismatch");
}

absl::Status Reader::check() {
  if (!sum_) return absl::OkStatus();
  uint32_t sum = 0;
  if (!tree_sum_) {
    KEELSON_RETURN_IF_ERROR(add_to_file_sum({2, pages_ - 2}, sum));
    return compare_sum(sum);
  }
  std::vector<Child> pages;
  KEELSON_RETURN_IF_ERROR(describe_tree(root_, pages));
  for (const Bucket& bucket : buckets_) KEELSON_RETURN_IF_ERROR(describe_tree(bucket.root, pages));
  for (const Child& page : pages) sum += page.crc;
  return compare_sum(sum);
}

absl::StatusOr<FileState> Reader::load_state(std::string_view large, std::vector<Child> scanned) {
  KEELSON_CHECK(page_size_ == kPageSize, "only pages of our size are written");
  FileState state;
  state.large = Tree(std::move(scanned));
  std::vector<const Child*> used;
  const auto use = [&](const std::vector<Child>& pages) {
    for (const Child& page : pages) used.push_back(&page);
  };
  use(state.large.leaves());
  KEELSON_RETURN_IF_ERROR(describe_tree(root_, state.root_pages));
  use(state.root_pages);
  for (const Bucket& bucket : buckets_) {
    StoredBucket& stored = state.buckets[bucket.name];
    stored.value = bucket_header(bucket.root) + bucket.inline_page;
    KEELSON_RETURN_IF_ERROR(bucket.name == large ? leaves(large, &stored.other_pages).status()
                                                 : describe_tree(bucket.root, stored.other_pages));
    use(stored.other_pages);
  }
  std::ranges::sort(used, {}, &Child::page);
  std::vector<Extent> unused;
  uint32_t tree_sum = 0, file_sum = 0;
  uint64_t next = 2;
  const bool whole_file = sum_ && !tree_sum_;
  const auto skip_to = [&](uint64_t page) {
    if (page < next) return corrupt_page(page, "it is in use twice");
    if (page == next) return absl::OkStatus();
    unused.push_back({next, page - next});
    state.replaced_pages += page - next;
    return whole_file ? add_to_file_sum(unused.back(), file_sum) : absl::OkStatus();
  };
  for (const Child* page : used) {
    KEELSON_RETURN_IF_ERROR(skip_to(page->page));
    tree_sum += page->crc;
    if (whole_file) file_sum = base::crc32c_concat(file_sum, page->crc, page->pages * kPageSize);
    next = page->extent().end();
  }
  KEELSON_RETURN_IF_ERROR(skip_to(pages_));
  KEELSON_RETURN_IF_ERROR(compare_sum(whole_file ? file_sum : tree_sum));
  // A copy that began before a restart may still need pages above the high-water mark.
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file_.size());
  const uint64_t end = std::max(pages_, size / kPageSize);
  unused.push_back({pages_, end - pages_});
  state.replaced_pages += end - pages_;
  state.layout = {root_, pages_, tree_sum, true, stamp_};
  state.txid = txid_;
  state.meta_page = meta_page_;
  state.free = FreePages(end);
  state.replaced.push_back({txid_, std::move(unused)});
  return state;
}

std::vector<std::string> Reader::buckets() const {
  std::vector<std::string> names;
  for (const Bucket& bucket : buckets_) names.push_back(bucket.name);
  return names;
}

bool Reader::has(std::string_view bucket) const {
  return std::any_of(buckets_.begin(), buckets_.end(),
                     [&](const Bucket& b) { return b.name == bucket; });
}

absl::Status Reader::rows(std::string_view name, const Visitor& visit) {
  for (const Bucket& bucket : buckets_) {
    if (bucket.name != name) continue;
    Walk state{visit, {}, false, false, pages_, nullptr, name == consumed_};
    if (bucket.root != 0) return walk(bucket.root, 0, state);
    std::vector<Element> elements;
    if (bucket.inline_page.size() < kPageHeaderSize ||
        base::load_le16(bucket.inline_page.data() + 8) != kLeafFlag) {
      return absl::DataLossError("bucket " + bucket.name + " has a corrupt inline page");
    }
    KEELSON_RETURN_IF_ERROR(
        base::with_context("bucket " + bucket.name + " is corrupt",
                           parse_page(bucket.inline_page, kLeafFlag, elements)));
    return visit_leaf(elements, state);
  }
  return absl::OkStatus();
}

// All leaves are at the same depth, so the first page of a level tells what the others are.
absl::StatusOr<std::vector<Child>> Reader::leaves(std::string_view name,
                                                  std::vector<Child>* branches) {
  const auto bucket = std::ranges::find(buckets_, name, &Bucket::name);
  if (bucket == buckets_.end() || bucket->root == 0) return std::vector<Child>();
  std::vector<Child> level{{"", bucket->root}};
  uint64_t pages_left = pages_;
  std::string first;
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    KEELSON_RETURN_IF_ERROR(load(level.front().page, first));
    if (base::load_le16(first.data() + 8) == kLeafFlag) return level;
    KEELSON_RETURN_IF_ERROR(descend(level, pages_left, branches));
  }
  return corrupt_page(bucket->root, "the tree is too deep");
}

// Replaces branches with their children.
absl::Status Reader::descend(std::vector<Child>& level, uint64_t& pages_left,
                             std::vector<Child>* branches) {
  std::vector<Child> children;
  std::vector<Element> elements;
  std::string bytes;
  for (const Child& branch : level) {
    window_.clear();  // branches are far apart
    KEELSON_RETURN_IF_ERROR(load(branch.page, bytes));
    if (base::load_le16(bytes.data() + 8) != kBranchFlag)
      return corrupt_page(branch.page, "a branch is expected here");
    if (const absl::Status parsed = parse_page(bytes, kBranchFlag, elements); !parsed.ok())
      return corrupt_page(branch.page, base::error_text(parsed));
    if (elements.empty()) return corrupt_page(branch.page, "branch without children");
    if (pages_left < elements.size())
      return corrupt_page(branch.page, "page references form a cycle");
    pages_left -= elements.size();
    if (branches != nullptr) branches->push_back(describe_page(bytes, page_size_, elements));
    for (const Element& each : elements) children.push_back({std::string(each.key), each.child});
  }
  level = std::move(children);
  return absl::OkStatus();
}

bool Reader::bulk_written() {
  const Visitor skip = [](std::string_view, std::string_view) { return true; };
  uint64_t unseen = pages_;
  for (const Bucket& bucket : buckets_) {
    Walk state{skip, {}, false, false, unseen};
    if (bucket.root != 0 && !walk(bucket.root, 0, state).ok()) return false;
    unseen = state.pages_left;
  }
  std::string root;
  return load(root_, root).ok() && unseen == 2 + root.size() / page_size_;
}

// Reads a page with its overflow into `out`.
absl::Status Reader::load(uint64_t page, std::string& out) {
  if (page < 2 || page >= pages_) return corrupt_page(page, "page number out of bounds");
  auto window_pages = window_.size() / page_size_;
  if (page < window_at_ || page >= window_at_ + window_pages) {
    const bool follows = page >= window_at_ && (page - window_at_) * page_size_ <= kWindow * 2;
    const size_t size = follows ? std::clamp(window_.size() * 2, page_size_, kWindow) : page_size_;
    KEELSON_RETURN_IF_ERROR(file_.read_at(page * page_size_, size, window_));
    window_at_ = page;
    window_pages = window_.size() / page_size_;
    if (window_pages == 0) return corrupt_page(page, "beyond the end of the file");
  }
  size_t at = (page - window_at_) * page_size_;
  if (base::load_le64(window_.data() + at) != page)
    return corrupt_page(page, "its header has a different page number");
  uint64_t size = (uint64_t{base::load_le32(window_.data() + at + 12)} + 1) * page_size_;
  if (size / page_size_ > pages_ - page)
    return corrupt_page(page, "its overflow pages exceed the file");
  if (at + size <= window_.size()) {
    out.assign(window_, at, size);
    return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(file_.read_at(page * page_size_, size, out));
  return out.size() == size ? absl::OkStatus() : corrupt_page(page, "truncated");
}

absl::Status Reader::visit_leaf(const std::vector<Element>& elements, Walk& state) {
  for (const Element& element : elements) {
    if (state.any && element.key <= state.last_key) return absl::DataLossError("keys out of order");
    state.any = true;
    state.last_key.assign(element.key);
    if (!state.visit(element.key, element.value)) {
      state.stopped = true;
      return absl::OkStatus();
    }
  }
  return absl::OkStatus();
}

absl::Status Reader::walk(uint64_t page, int depth, Walk& state) {
  if (depth > kMaxDepth) return corrupt_page(page, "the tree is too deep");
  std::string bytes;
  KEELSON_RETURN_IF_ERROR(load(page, bytes));
  // With overflow pages: each page of the file is read once at most.
  const uint64_t pages = bytes.size() / page_size_;
  if (state.pages_left < pages) return corrupt_page(page, "page references form a cycle");
  state.pages_left -= pages;
  if (state.consumes) file_.punch_hole(page * page_size_, bytes.size());
  uint16_t flags = base::load_le16(bytes.data() + 8);
  if (flags != kLeafFlag && flags != kBranchFlag)
    return corrupt_page(page, "neither leaf nor branch");
  std::vector<Element> elements;
  absl::Status status = parse_page(bytes, flags, elements);
  if (status.ok() && flags == kLeafFlag) status = visit_leaf(elements, state);
  if (!status.ok()) return corrupt_page(page, base::error_text(status));
  if (state.pages != nullptr) state.pages->push_back(describe_page(bytes, page_size_, elements));
  if (flags == kLeafFlag) return status;
  if (elements.empty()) return corrupt_page(page, "branch without children");
  for (const Element& element : elements) {
    KEELSON_RETURN_IF_ERROR(walk(element.child, depth + 1, state));
    if (state.stopped) break;
  }
  return absl::OkStatus();
}

}  // namespace keelson::bbolt
