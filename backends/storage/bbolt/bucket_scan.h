// Reads a large bucket in pieces that threads can take independently. It also describes the leaves,
// so that Reader::load_state() can verify the file's checksum without a second pass.
//
// Corruption yields DataLoss, as in Reader. The caller checks the order of the keys.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "backends/storage/bbolt/pages.h"

namespace keelson::bbolt {

// Thread-safe.
class BucketScan {
 public:
  // About; so a piece stays in the CPU's cache from its read to its last use.
  static constexpr uint64_t kPieceBytes = uint64_t{512} << 10;
  // Gets a row and the offset of its value in the file. An error ends the piece.
  using Visitor =
      std::function<absl::Status(std::string_view key, std::string_view value, uint64_t offset)>;

  // `leaves` are from Reader::leaves(). They and `file` outlive the scan.
  BucketScan(base::File& file, size_t page_size, uint64_t pages, const std::vector<Child>& leaves);

  size_t pieces() const { return starts_.size(); }
  // `buffer` is scratch space, which a thread keeps between calls. Appends to `described`.
  absl::Status read(size_t piece, std::string& buffer, const Visitor& visit,
                    std::vector<Child>& described) const;

 private:
  // Pages of the file that are in a buffer.
  struct Window {
    std::string& bytes;
    uint64_t first_page = 0;
  };
  absl::Status fill(Window& window, uint64_t page, uint64_t count) const;
  uint64_t distance_to_next(size_t leaf) const;
  absl::Status load_leaf(size_t leaf, size_t end, Window& window, std::string_view& out) const;

  base::File& file_;
  const size_t page_size_;
  const uint64_t pages_;
  const std::vector<Child>& leaves_;
  std::vector<size_t> starts_;  // the first leaf of each piece
};

}  // namespace keelson::bbolt
