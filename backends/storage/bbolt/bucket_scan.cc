#include "backends/storage/bbolt/bucket_scan.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::bbolt {
namespace {

// A piece stays in the CPU's cache from its read to its last use.
constexpr uint64_t kPieceBytes = uint64_t{512} << 10;
// A piece with a large row or many unused pages is read in parts.
constexpr uint64_t kMaxReadBytes = uint64_t{4} << 20;

}  // namespace

void BucketScan::Sum::append(const Sum& next) {
  crc = base::crc32c_concat(crc, next.crc, next.bytes);
  bytes += next.bytes;
}

BucketScan::BucketScan(base::File& file, size_t page_size, const Layout& layout,
                       const std::vector<Child>& leaves)
    : file_(file), page_size_(page_size), pages_(layout.pages), leaves_(leaves) {
  covers_file_ = layout.sum && !leaves.empty() && leaves.front().page >= 2 &&
                 leaves.back().page < pages_ && std::ranges::is_sorted(leaves, {}, &Child::page);
  for (size_t i = 0; i < leaves.size(); ++i) {
    const size_t start = starts_.empty() ? 0 : starts_.back();
    const uint64_t pages = covers_file_ ? leaves[i].page - leaves[start].page : i - start;
    if (starts_.empty() || pages * page_size_ >= kPieceBytes) starts_.push_back(i);
  }
}

absl::Status BucketScan::fill(Window& window, uint64_t page, uint64_t count) const {
  window.first_page = page;
  const size_t size = count * page_size_;
  KEELSON_RETURN_IF_ERROR(file_.read_at(page * page_size_, size, window.bytes).status());
  return window.bytes.size() == size ? absl::OkStatus() : corrupt_page(page, "truncated");
}

absl::Status BucketScan::add_to_sum(uint64_t first, uint64_t end, Window& window, Sum& sum) const {
  while (first < end) {
    const uint64_t count = std::min(end - first, kMaxReadBytes / page_size_);
    KEELSON_RETURN_IF_ERROR(fill(window, first, count));
    sum = {base::crc32c(sum.crc, window.bytes), sum.bytes + window.bytes.size()};
    first += count;
  }
  return absl::OkStatus();
}

absl::Status BucketScan::load_leaf(uint64_t page, Window& window, std::string_view& out) const {
  if (page < 2 || page >= pages_) return corrupt_page(page, "page number out of bounds");
  const auto holds = [&](uint64_t count) {
    return page >= window.first_page &&
           (page - window.first_page + count) * page_size_ <= window.bytes.size();
  };
  if (!holds(1)) KEELSON_RETURN_IF_ERROR(fill(window, page, 1));
  const char* header = window.bytes.data() + (page - window.first_page) * page_size_;
  if (base::load_le64(header) != page)
    return corrupt_page(page, "its header has a different page number");
  if (base::load_le16(header + 8) != kLeafFlag)
    return corrupt_page(page, "a leaf is expected here");
  const uint64_t count = uint64_t{base::load_le32(header + 12)} + 1;
  if (count > pages_ - page) return corrupt_page(page, "its overflow pages exceed the file");
  if (!holds(count)) KEELSON_RETURN_IF_ERROR(fill(window, page, count));
  out = std::string_view(window.bytes)
            .substr((page - window.first_page) * page_size_, count * page_size_);
  return absl::OkStatus();
}

absl::Status BucketScan::read(size_t piece, std::string& buffer, const Visitor& visit,
                              Sum& sum) const {
  KEELSON_CHECK(piece < pieces(), "no such piece");
  const bool last = piece + 1 == pieces();
  const size_t begin = starts_[piece], end = last ? leaves_.size() : starts_[piece + 1];
  Window window{buffer, UINT64_MAX};
  sum = {};
  if (covers_file_) {
    KEELSON_RETURN_IF_ERROR(add_to_sum(piece == 0 ? 2 : leaves_[begin].page,
                                       last ? pages_ : leaves_[end].page, window, sum));
  }
  std::vector<Element> elements;
  for (size_t i = begin; i < end; ++i) {
    const uint64_t page = leaves_[i].page;
    std::string_view leaf;
    KEELSON_RETURN_IF_ERROR(load_leaf(page, window, leaf));
    if (const absl::Status parsed = parse_page(leaf, kLeafFlag, elements); !parsed.ok())
      return corrupt_page(page, base::error_text(parsed));
    for (const Element& row : elements) {
      const auto position = static_cast<uint64_t>(row.value.data() - leaf.data());
      KEELSON_RETURN_IF_ERROR(visit(row.key, row.value, page * page_size_ + position));
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::bbolt
