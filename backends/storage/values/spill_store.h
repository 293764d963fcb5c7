// The evicted values of one state, in a SpillFile that is created when the first rows are stored.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/storage/values/file_values.h"
#include "backends/storage/values/spill_file.h"
#include "backends/storage/values/spill_options.h"

namespace keelson::values {

// One thread at a time, except where noted. An error of append() is logged once, and sets
// ValueStore::failing() until an append succeeds.
class SpillStore {
 public:
  // Called after each written buffer. False ends the work early.
  using Proceed = absl::FunctionRef<bool()>;

  // `wake` is called on the engine's thread when requested() becomes true; it must not block.
  SpillStore(SpillOptions options, SpillParts parts, std::function<void()> wake = nullptr);

  // These three are thread-safe.
  const SpillOptions& options() const { return options_; }
  const std::shared_ptr<FileValues>& values() const { return values_; }
  // Whether the engine has asked for newer rows since the last append() of a source began.
  bool requested() const { return *requested_; }

  // Stores the rows that are not stored yet. REQUIRES: `source` is of this store's state.
  absl::Status append(const backends::CheckpointSource& source, Proceed proceed);
  // The same during a load: with `records`, all rows up to `revision` are stored.
  // `reserved_bytes` replaces that of the options.
  absl::Status append(std::span<const model::RecordRef> records, Revision revision,
                      uint64_t reserved_bytes);

  uint64_t file_bytes() const { return file_ == nullptr ? 0 : file_->bytes(); }
  // Whether more than half of the file is dead, given the rows that the state has.
  bool mostly_dead(const backends::RowTotals& live) const;

  // A file that is to take the place of the current one.
  struct Replacement {
    std::unique_ptr<SpillFile> file;
    Revision revision = 0;  // it has the rows up to here
  };
  // Fails if the disk has no room for it.
  absl::StatusOr<Replacement> begin_replacement(const backends::RowTotals& live);
  // Copies the rows that are stored by now. `proceed` may call append(). Aborted if it says no.
  absl::Status copy(const backends::CheckpointSource& source, Replacement& to, Proceed proceed);
  // Returns the old file, which readers may still use. REQUIRES: `with` has all stored rows.
  std::shared_ptr<RowFile> replace(Replacement with);

 private:
  absl::Status open();
  absl::Status flush(Revision revision, uint64_t reserved_bytes);
  absl::Status note_outcome(absl::Status status);

  const SpillOptions options_;
  const SpillParts parts_;
  const std::shared_ptr<std::atomic<bool>> requested_;  // the engine may outlive this object
  const std::shared_ptr<FileValues> values_;
  std::unique_ptr<SpillFile> file_;
};

}  // namespace keelson::values
