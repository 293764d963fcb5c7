#include "backends/storage/bbolt/bucket_scan.h"

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::bbolt {
namespace {

// What a leaf counts in a piece if its successor is elsewhere in the file.
constexpr uint64_t kScatteredLeafBytes = kLeafLimit / 2;

}  // namespace

BucketScan::BucketScan(base::File& file, size_t page_size, uint64_t pages,
                       const std::vector<Child>& leaves)
    : file_(file), page_size_(page_size), pages_(pages), leaves_(leaves) {
  uint64_t bytes = kPieceBytes;
  for (size_t i = 0; i < leaves.size(); ++i) {
    if (bytes >= kPieceBytes) {
      starts_.push_back(i);
      bytes = 0;
    }
    const uint64_t distance = distance_to_next(i);
    bytes += distance == 0 ? kScatteredLeafBytes : distance * page_size_;
  }
}

// In pages; 0 unless the next leaf follows so closely that one read should cover both.
uint64_t BucketScan::distance_to_next(size_t leaf) const {
  if (leaf + 1 == leaves_.size()) return 0;
  const uint64_t page = leaves_[leaf].page, next = leaves_[leaf + 1].page;
  return page < next && next < pages_ && (next - page) * page_size_ <= 2 * kLeafLimit ? next - page
                                                                                      : 0;
}

absl::Status BucketScan::fill(Window& window, uint64_t page, uint64_t count) const {
  window.first_page = page;
  const size_t size = count * page_size_;
  KEELSON_RETURN_IF_ERROR(file_.read_at(page * page_size_, size, window.bytes));
  return window.bytes.size() == size ? absl::OkStatus() : corrupt_page(page, "truncated");
}

// Reads ahead to the leaf before `end` at most.
absl::Status BucketScan::load_leaf(size_t leaf, size_t end, Window& window,
                                   std::string_view& out) const {
  const uint64_t page = leaves_[leaf].page;
  if (page < 2 || page >= pages_) return corrupt_page(page, "page number out of bounds");
  const auto holds = [&](uint64_t count) {
    return page >= window.first_page &&
           (page - window.first_page + count) * page_size_ <= window.bytes.size();
  };
  if (!holds(1)) {
    uint64_t run = 1;
    for (; leaf < end && distance_to_next(leaf) != 0; ++leaf) run += distance_to_next(leaf);
    KEELSON_RETURN_IF_ERROR(fill(window, page, run));
  }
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
                              std::vector<Child>& described) const {
  KEELSON_CHECK(piece < pieces(), "no such piece");
  const bool last = piece + 1 == pieces();
  const size_t begin = starts_[piece], end = last ? leaves_.size() : starts_[piece + 1];
  Window window{buffer, UINT64_MAX};
  std::vector<Element> elements;
  for (size_t i = begin; i < end; ++i) {
    const uint64_t page = leaves_[i].page;
    std::string_view leaf;
    KEELSON_RETURN_IF_ERROR(load_leaf(i, end, window, leaf));
    if (const absl::Status parsed = parse_page(leaf, kLeafFlag, elements); !parsed.ok())
      return corrupt_page(page, base::error_text(parsed));
    described.push_back(describe_page(leaf, page_size_, elements));
    for (const Element& row : elements) {
      const auto position = static_cast<uint64_t>(row.value.data() - leaf.data());
      KEELSON_RETURN_IF_ERROR(visit(row.key, row.value, page * page_size_ + position));
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::bbolt
