// An empty WAL for a test.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "raft/wal/wal.h"

namespace keelson::tests {

// Creates a WAL with the metadata "meta" and opens it for writing. REQUIRES: the disk works.
inline std::unique_ptr<wal::Wal> new_wal(base::FileSystem& disk, const wal::WalOptions& options) {
  std::vector<wal::HeldSegment> held;
  wal::Recovered empty;
  std::unique_ptr<wal::Wal> out;
  const bool opened = wal::Wal::create(disk, options, "meta").ok() &&
                      wal::Wal::lock(disk, options, wal::Wal::Use::kWrite, held).ok() &&
                      wal::recover(disk, options.dir, Index(), empty).ok() &&
                      wal::Wal::open(disk, options, empty, std::move(held), out).ok();
  KEELSON_CHECK(opened, "the disk works");
  return out;
}

}  // namespace keelson::tests
