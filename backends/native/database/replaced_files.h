// The database files that rewrites have replaced, until their space is free. That can take long, so
// it is not left to the last read of a value. One thread.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "backends/storage/values/row_file.h"

namespace keelson::native {

class ReplacedFiles {
 public:
  void add(std::shared_ptr<values::RowFile> rows, base::MonotonicTime now) {
    files_.push_back({std::move(rows), now});
  }
  // Frees, in steps, those that nobody reads any more. One that another process has open is kept,
  // unless the disk is `short_of_space`. Returns whether it has truncated such a file.
  bool free_unused(base::MonotonicTime now, bool short_of_space);
  // Closes them without steps, which may delay the WAL's syncs. `even_if_open`: in another process.
  void close_now(bool even_if_open);
  bool empty() const { return files_.empty(); }

 private:
  struct Replaced {
    std::shared_ptr<values::RowFile> rows;
    base::MonotonicTime since;
  };
  std::vector<Replaced> files_;
};

}  // namespace keelson::native
