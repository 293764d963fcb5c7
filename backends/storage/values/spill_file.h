// An append-only file of rows that only this process can read: it has no name, and its key exists
// only in memory. It is never synced.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/storage/crypt/keys/secret.h"
#include "backends/storage/values/row_file.h"
#include "backends/storage/values/spill_options.h"

namespace keelson::values {

// One thread at a time; rows() may be read from any. The space is freed by whoever drops the last
// reference to rows(), which takes time in proportion to the size.
class SpillFile {
 public:
  static absl::StatusOr<std::unique_ptr<SpillFile>> create(const SpillOptions& options,
                                                           base::FileSystem& files);

  // Buffers a row, unless its value is too small to be evicted or it does not come after all
  // others. REQUIRES: all rows belong to one history.
  void add(model::RowId id, std::string_view row);
  bool buffer_full() const;
  // Writes the buffered rows, or drops them and fails. ResourceExhausted if that would leave less
  // than `reserved_bytes` on the disk.
  absl::Status flush(uint64_t reserved_bytes);

  const std::shared_ptr<RowFile>& rows() const { return rows_; }
  uint64_t bytes() const { return bytes_; }  // written

 private:
  SpillFile(const SpillOptions& options, base::FileSystem& files, std::unique_ptr<base::File> file);
  absl::Status write(uint64_t reserved_bytes);

  base::FileSystem& files_;
  const std::string directory_;
  const size_t min_value_bytes_;
  const crypt::Secret key_;
  const std::shared_ptr<RowFile> rows_;
  uint64_t bytes_ = 0;
  std::optional<model::RowId> last_written_;
  std::string buffer_;
  std::vector<RowPlace> buffered_;
};

}  // namespace keelson::values
