// Reads a large bucket in pieces that threads can take independently. In a file of our writers the
// pieces also cover all other pages, so one pass verifies the file's checksum as well.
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
  // Gets a row and the offset of its value in the file. An error ends the piece.
  using Visitor =
      std::function<absl::Status(std::string_view key, std::string_view value, uint64_t offset)>;
  // The checksum of the pages of one or several consecutive pieces.
  struct Sum {
    uint32_t crc = 0;
    uint64_t bytes = 0;
    void append(const Sum& next);
  };

  // `leaves` are from Reader::leaves(). They and `file` outlive the scan.
  BucketScan(base::File& file, size_t page_size, const Layout& layout,
             const std::vector<Child>& leaves);

  size_t pieces() const { return starts_.size(); }
  // Whether the sums of all pieces together are Layout::sum of an intact file.
  bool covers_file() const { return covers_file_; }
  // `buffer` is scratch space, which a thread keeps between calls.
  absl::Status read(size_t piece, std::string& buffer, const Visitor& visit, Sum& sum) const;

 private:
  // Pages of the file that are in a buffer.
  struct Window {
    std::string& bytes;
    uint64_t first_page = 0;
  };
  absl::Status fill(Window& window, uint64_t page, uint64_t count) const;
  absl::Status add_to_sum(uint64_t first, uint64_t end, Window& window, Sum& sum) const;
  absl::Status load_leaf(uint64_t page, Window& window, std::string_view& out) const;

  base::File& file_;
  const size_t page_size_;
  const uint64_t pages_;
  const std::vector<Child>& leaves_;
  bool covers_file_ = false;
  std::vector<size_t> starts_;  // the first leaf of each piece
};

}  // namespace keelson::bbolt
