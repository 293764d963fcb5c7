// A file that holds rows of the bucket `key`, and the table that finds them by revision.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/file.h"
#include "api/base/mutex.h"
#include "api/model/key_row.h"
#include "api/model/record.h"

namespace keelson::values {

// Where the bytes of a row lie.
struct RowPlace {
  Revision main = 0;
  uint32_t sub = 0, size = 0;  // size 0: the row is gone
  uint64_t offset = 0;

  model::RowId id() const { return {main, sub}; }
};

struct RowRange {
  model::RowId from, to;  // the second is excluded
};

// Thread-safe. Rows are added and moved by one thread.
class RowFile {
 public:
  // Returns the KeyValue in a row's stored bytes, as a view of them or of `buffer`. Thread-safe.
  using Decode = std::function<absl::StatusOr<std::string_view>(
      const RowPlace& place, std::string_view stored, std::string& buffer)>;

  // `name` is for errors.
  RowFile(std::shared_ptr<base::File> file, std::string name)
      : file_(std::move(file)), name_(std::move(name)) {}

  base::File& file() const { return *file_; }
  // Until this is called, rows are stored as they are.
  void set_decode(Decode decode);
  // REQUIRES: the row comes after all others.
  void add(const RowPlace& place);
  size_t rows() const { return rows_.load(std::memory_order_relaxed); }
  // Forgets all but the first `rows`, after a write that failed.
  void keep_first(size_t rows);
  // Of the rows in the ranges `replaced`, those in `places` have moved and the others are gone.
  // `version` names the result, and is higher than before.
  void move(std::span<const RowRange> replaced, std::span<const RowPlace> places, uint64_t version);
  // Frees the memory of rows that are gone. It walks all rows.
  void forget_removed();
  // Every read in progress uses the places of this version or a later one.
  uint64_t oldest_read();
  int64_t memory_bytes() const { return static_cast<int64_t>(rows() * sizeof(RowPlace)); }

  // As in backends::ValueStore. With a `pause`, which blocks, a failed read is repeated.
  using Pause = std::function<void(base::Duration)>;
  absl::StatusOr<model::RecordRef> load(const model::Record& evicted,
                                        const Pause& pause = nullptr) const;
  model::RecordRef load_cached(const model::Record& evicted) const;
  void prefetch(const model::Record& evicted) const;

 private:
  // What a read holds while it uses a place.
  struct Found {
    RowPlace place;
    std::shared_ptr<const Decode> decode;
    std::shared_ptr<const uint64_t> version;
  };
  std::deque<RowPlace>::iterator lower_bound(model::RowId row) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<Found> find(model::RowId row) const;
  absl::StatusOr<model::RecordRef> read(const Found& found, const model::Record& evicted) const;
  static absl::StatusOr<model::RecordRef> parse(const Found& found, std::string_view stored,
                                                const model::Record& evicted);

  const std::shared_ptr<base::File> file_;
  const std::string name_;
  std::atomic<size_t> rows_{0};
  mutable base::Mutex mutex_;
  mutable std::deque<RowPlace> places_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Decode> decode_ ABSL_GUARDED_BY(mutex_);
  // The current one is last; earlier ones stay while reads hold them.
  std::deque<std::shared_ptr<const uint64_t>> versions_ ABSL_GUARDED_BY(mutex_){
      std::make_shared<const uint64_t>(0)};
};

}  // namespace keelson::values
