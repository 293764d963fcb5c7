#include "backends/storage/bbolt/pages.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::bbolt {

namespace {
// Each checkpoint has a new buffer. The allocator finds one of this size among the pages that it
// has kept, while one that grew to a megabyte took most page faults of a steady load.
constexpr size_t kBufferLimit = size_t{128} << 10;

std::string sum_text(const Layout& layout) {
  std::string out(kSumSize, '\0');
  base::store_le32(out.data(), layout.tree_sum ? kTreeSumMark : kFileSumMark);
  base::store_le32(out.data() + 4, layout.sum.value());
  return out;
}
}  // namespace

std::string meta_page(uint64_t txid, const Layout& layout, uint64_t id) {
  std::string out(kPageSize, '\0');
  base::store_le64(out.data(), id);
  base::store_le16(out.data() + 8, kMetaFlag);
  char* at = out.data() + kPageHeaderSize;
  base::store_le32(at, kMagic);
  base::store_le32(at + 4, kVersion);
  base::store_le32(at + 8, kPageSize);
  base::store_le64(at + 16, layout.root);
  base::store_le64(at + 32, kNoFreelist);
  base::store_le64(at + 40, layout.pages);
  base::store_le64(at + 48, txid);
  base::store_le64(at + 56, base::fnv1a64({at, 56}));
  base::store_le64(at + kMetaSize, layout.stamp.index);
  base::store_le32(at + kMetaSize + 8, layout.stamp.log_crc);
  if (layout.sum) out.replace(kPageSize - kSumSize, kSumSize, sum_text(layout));
  return out;
}

absl::Status write_sum(base::File& file, uint64_t id, const Layout& layout) {
  return file.write_at((id + 1) * kPageSize - kSumSize, sum_text(layout));
}

std::string bucket_header(uint64_t root) {
  std::string out(kBucketHeaderSize, '\0');
  base::store_le64(out.data(), root);
  return out;
}

void PageBuilder::add(std::string_view key, std::string_view value, uint32_t flags) {
  KEELSON_CHECK(!key.empty() && key.size() <= kMaxKeySize, "key size outside bbolt's limits");
  KEELSON_CHECK(value.size() <= kMaxValueSize, "value size outside bbolt's limits");
  add({flags, static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size()), 0}, key,
      value);
}

void PageBuilder::add(const Child& child) {
  add({0, static_cast<uint32_t>(child.first_key.size()), 0, child.page}, child.first_key, {});
}

void PageBuilder::add(Element element, std::string_view key, std::string_view value) {
  if (elements_.empty()) first_key_.assign(key);
  elements_.push_back(element);
  byte_count_ += key.size() + value.size();
  if (sizes_only_ && byte_count_ > kMaxInlineBucket) return;
  bytes_.append(key);
  bytes_.append(value);
}

void PageBuilder::clear() {
  elements_.clear();
  bytes_.clear();
  byte_count_ = 0;
}

void PageBuilder::each_value(
    const std::function<void(std::string_view, size_t, size_t)>& visit) const {
  const size_t data_at = size() - byte_count_;
  size_t at = 0;
  for (const Element& element : elements_) {
    visit(std::string_view(bytes_).substr(at, element.key_size), data_at + at + element.key_size,
          element.value_size);
    at += element.key_size + element.value_size;
  }
}

void PageBuilder::append_image(uint64_t id, std::string& out) const {
  KEELSON_CHECK(bytes_.size() == byte_count_, "the page has all its bytes");
  size_t element_at = kPageHeaderSize;
  size_t data_at = size() - byte_count_;
  out.append(data_at, '\0');
  char* const page = out.data() + out.size() - data_at;
  base::store_le64(page, id);
  base::store_le16(page + 8, flags_);
  base::store_le16(page + 10, static_cast<uint16_t>(count()));
  base::store_le32(page + 12, static_cast<uint32_t>(pages() - 1));
  for (const Element& element : elements_) {
    char* at = page + element_at;
    auto position = static_cast<uint32_t>(data_at - element_at);
    if (flags_ == kBranchFlag) {
      base::store_le32(at, position);
      base::store_le32(at + 4, element.key_size);
      base::store_le64(at + 8, element.child);
    } else {
      base::store_le32(at, element.flags);
      base::store_le32(at + 4, position);
      base::store_le32(at + 8, element.key_size);
      base::store_le32(at + 12, element.value_size);
    }
    element_at += kElementSize;
    data_at += element.key_size + element.value_size;
  }
  out.append(bytes_);
}

Child PageWriter::write(const PageBuilder& page) {
  Child out{.first_key = page.first_key(),
            .page = free_.allocate(page.pages()),
            .pages = static_cast<uint32_t>(page.pages()),
            .elements = static_cast<uint32_t>(page.count()),
            .bytes = static_cast<uint32_t>(page.size())};
  if (!output_) return out;
  if (out.page != buffer_at_ + buffer_.size() / kPageSize) flush();
  if (buffer_.empty()) buffer_at_ = out.page;
  if (buffer_.capacity() < kBufferLimit) buffer_.reserve(2 * kBufferLimit);
  const size_t start = buffer_.size();
  page.append_image(out.page, buffer_);
  buffer_.resize(start + out.pages * kPageSize);
  out.crc = base::crc32c(0, std::string_view(buffer_).substr(start));
  tree_sum_ += out.crc;
  if (buffer_.size() >= kBufferLimit) flush();
  return out;
}

void PageWriter::flush() {
  if (error_.ok() && !buffer_.empty()) error_ = output_(buffer_at_ * kPageSize, buffer_);
  buffer_.clear();
}

absl::Status parse_page(std::string_view page, uint16_t flags, std::vector<Element>& out) {
  size_t count = base::load_le16(page.data() + 10);
  if (kPageHeaderSize + count * kElementSize > page.size())
    return absl::DataLossError("element count exceeds the page size");
  out.resize(count);
  // bbolt lays out keys and values one behind the other, in order, from the end of the elements: a
  // damaged count or size shows, which no checksum does.
  uint64_t end = kPageHeaderSize + count * kElementSize;
  for (size_t i = 0; i < count; ++i) {
    size_t element_at = kPageHeaderSize + i * kElementSize;
    const char* at = page.data() + element_at;
    bool branch = flags == kBranchFlag;
    uint64_t position = base::load_le32(branch ? at : at + 4);
    uint64_t key_size = base::load_le32(branch ? at + 4 : at + 8);
    uint64_t value_size = branch ? 0 : base::load_le32(at + 12);
    uint64_t begin = element_at + position;
    if (begin + key_size + value_size > page.size())
      return absl::DataLossError("element outside the page");
    if (key_size == 0 && !branch) return absl::DataLossError("empty key");
    if (begin != end) return absl::DataLossError("a gap before an element");
    end = begin + key_size + value_size;
    out[i].flags = branch ? 0 : base::load_le32(at);
    out[i].key = page.substr(begin, key_size);
    out[i].value = page.substr(begin + key_size, value_size);
    out[i].child = branch ? base::load_le64(at + 8) : 0;
  }
  return absl::OkStatus();
}

Child describe_page(std::string_view image, size_t page_size,
                    const std::vector<Element>& elements) {
  Child out{.first_key = {},
            .page = base::load_le64(image.data()),
            .pages = static_cast<uint32_t>(image.size() / page_size),
            .crc = base::crc32c(0, image),
            .elements = static_cast<uint32_t>(elements.size())};
  if (elements.empty()) return out;
  out.first_key = elements.front().key;
  const std::string_view last = elements.back().value;
  out.bytes = static_cast<uint32_t>(last.data() + last.size() - image.data());
  return out;
}

absl::Status read_page(base::File& file, const Child& page, std::string& out) {
  KEELSON_RETURN_IF_ERROR(file.read_at(page.page * kPageSize, page.pages * kPageSize, out));
  return check_page(page, out);
}

absl::Status check_page(const Child& page, std::string_view image) {
  const bool intact = image.size() == page.pages * kPageSize && base::crc32c(0, image) == page.crc;
  return intact ? absl::OkStatus() : corrupt_page(page.page, "checksum mismatch");
}

absl::Status corrupt_page(uint64_t page, std::string_view reason) {
  return absl::DataLossError("database page " + std::to_string(page) +
                             " is corrupt: " + std::string(reason));
}

}  // namespace keelson::bbolt
