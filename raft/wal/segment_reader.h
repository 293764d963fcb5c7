// Reads one segment of the write-ahead log from front to back, with little memory whatever its
// size. One thread. Offsets and sizes are in bytes, and errors are those of the file.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/file.h"

namespace keelson::wal {

// A view that it returns is valid until the next call.
class SegmentReader {
 public:
  static absl::StatusOr<std::unique_ptr<SegmentReader>> open(std::unique_ptr<base::File> file);

  uint64_t size() const { return size_; }
  // Bytes from `offset` on, for which read_frame() gives the same result as for the whole rest.
  absl::StatusOr<std::string_view> frame_at(uint64_t offset);
  // The end of the last byte that is not zero, or `offset` if there is none behind that.
  absl::StatusOr<uint64_t> nonzero_end(uint64_t offset);
  // Everything from `offset` on. Long runs of zeros take no memory.
  // REQUIRES: `end` is nonzero_end(offset).
  absl::StatusOr<std::string_view> rest(uint64_t offset, uint64_t end);
  // Writes the segment to `out`, without the zeros at its end.
  absl::Status copy_to(base::File& out);

 private:
  SegmentReader(std::unique_ptr<base::File> file, uint64_t size);
  bool holds(uint64_t offset, uint64_t bytes) const;
  // At least `bytes`, unless the file ends before.
  absl::StatusOr<std::string_view> read(uint64_t offset, uint64_t bytes);

  const std::unique_ptr<base::File> file_;
  const uint64_t size_;
  uint64_t data_end_;        // see File::data_end(); `size_` if that is unknown or has proved wrong
  std::string_view window_;  // into one of the two buffers
  uint64_t window_at_ = 0;
  std::string buffer_;
  std::unique_ptr<char, decltype(&std::free)> rest_{nullptr, &std::free};
};

}  // namespace keelson::wal
