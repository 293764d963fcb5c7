// Verifies the checksums of the pages in use, on the disk and a little at a time.
//
// Damage to a compacted row, or to one whose value is in memory, would otherwise show only at the
// next start, when it is too late to write the file again.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "backends/native/database/database_file.h"

namespace keelson::native {

// One thread.
class Scrubber {
 public:
  static constexpr base::Duration kPassInterval = std::chrono::hours(1);

  // Reads a few megabytes if that is due. True at the end of a pass without damage. An error means
  // that two steps in a row have failed; another pass then begins soon. A new file starts the
  // interval anew. REQUIRES: file.contents().
  absl::StatusOr<bool> step(const DatabaseFile& file, base::MonotonicTime now);
  void begin_pass(const DatabaseFile& file, base::MonotonicTime at);
  bool is_within_pass() const { return level_ > 0 || next_ > 0; }

 private:
  absl::StatusOr<bool> verify_some(const DatabaseFile& file);

  std::weak_ptr<values::RowFile> file_;
  base::MonotonicTime next_step_;
  bool failed_ = false;  // the last step
  // Within the tree of bucket `key`; the other buckets count as one more level. Pages that shift
  // between two steps wait for the next pass.
  size_t level_ = 0, next_ = 0;
};

}  // namespace keelson::native
