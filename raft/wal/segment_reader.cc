#include "raft/wal/segment_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "raft/wal/record.h"

namespace keelson::wal {

namespace {
constexpr uint64_t kWindowBytes = uint64_t{256} << 10;
}  // namespace

absl::StatusOr<std::unique_ptr<SegmentReader>> SegmentReader::open(
    std::unique_ptr<base::File> file) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  return std::unique_ptr<SegmentReader>(new SegmentReader(std::move(file), size));
}

// The end of the data is found first, because pages that the system reads ahead count as data.
SegmentReader::SegmentReader(std::unique_ptr<base::File> file, uint64_t size)
    : file_(std::move(file)),
      size_(size),
      data_end_(std::min(size, file_->data_end().value_or(size))) {}

bool SegmentReader::holds(uint64_t offset, uint64_t bytes) const {
  return offset >= window_at_ && offset + bytes <= window_at_ + window_.size();
}

absl::StatusOr<std::string_view> SegmentReader::read(uint64_t offset, uint64_t bytes) {
  KEELSON_CHECK(offset <= size_, "a read begins within the segment");
  bytes = std::min(bytes, size_ - offset);
  if (holds(offset, bytes)) return window_.substr(offset - window_at_);
  const uint64_t data_left = data_end_ - std::min(data_end_, offset);
  const uint64_t wanted = std::max(bytes, std::min(kWindowBytes, data_left));
  window_ = {};
  KEELSON_RETURN_IF_ERROR(file_->read_at(offset, wanted, buffer_));
  if (buffer_.size() < wanted)
    return absl::DataLossError("the write-ahead log was truncated while it was being read");
  window_ = buffer_;
  window_at_ = offset;
  return window_;
}

// Records are read wherever they lead. A file system that has reported one as a hole, as some
// versions of ZFS did, is not trusted to tell what follows them either.
absl::StatusOr<std::string_view> SegmentReader::frame_at(uint64_t offset) {
  KEELSON_ASSIGN_OR_RETURN(const std::string_view start, read(offset, kFrameHead));
  if (start.size() < kFrameHead) return start;
  const uint64_t bytes = frame_size(start);
  const bool has_length = !is_all_zeros(start.substr(0, kFrameHead));
  if (has_length && offset + bytes > data_end_) data_end_ = size_;
  const bool exceeds_file = bytes > size_ - offset;
  if (exceeds_file) return start;
  return read(offset, bytes);
}

absl::StatusOr<uint64_t> SegmentReader::nonzero_end(uint64_t offset) {
  for (uint64_t end = data_end_; end > offset;) {
    const uint64_t begin = end - std::min(kWindowBytes, end - offset);
    KEELSON_ASSIGN_OR_RETURN(std::string_view bytes, read(begin, end - begin));
    bytes = bytes.substr(0, end - begin);
    if (!is_all_zeros(bytes)) return begin + bytes.find_last_not_of('\0') + 1;
    end = begin;
  }
  return offset;
}

absl::StatusOr<std::string_view> SegmentReader::rest(uint64_t offset, uint64_t end) {
  const uint64_t size = size_ - offset;
  if (holds(offset, size)) return window_.substr(offset - window_at_);
  // The last record may end with zeros, so they cannot be left out. calloc() does not touch them.
  decltype(rest_) all(static_cast<char*>(std::calloc(size + 1, 1)), &std::free);
  KEELSON_CHECK(all != nullptr, "out of memory for a segment of the write-ahead log");
  for (uint64_t at = offset; at < end;) {
    KEELSON_ASSIGN_OR_RETURN(std::string_view bytes, read(at, 1));
    bytes = bytes.substr(0, end - at);
    if (!is_all_zeros(bytes)) std::memcpy(all.get() + (at - offset), bytes.data(), bytes.size());
    at += bytes.size();
  }
  rest_ = std::move(all);
  window_ = {rest_.get(), size};
  window_at_ = offset;
  return window_;
}

absl::Status SegmentReader::copy_to(base::File& out) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t end, nonzero_end(0));
  for (uint64_t at = 0; at < end;) {
    KEELSON_ASSIGN_OR_RETURN(std::string_view bytes, read(at, 1));
    bytes = bytes.substr(0, end - at);
    KEELSON_RETURN_IF_ERROR(out.write_at(at, bytes));
    at += bytes.size();
  }
  return absl::OkStatus();
}

}  // namespace keelson::wal
