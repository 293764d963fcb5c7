// A file that holds rows of the bucket `key`, and the table that finds them by revision.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "api/base/mutex.h"
#include "api/model/key_row.h"
#include "api/model/record.h"

namespace keelson::values {

// Where the bytes of a row lie.
struct RowPlace {
  Revision main = 0;
  uint32_t sub = 0, size = 0;
  uint64_t offset = 0;

  model::RowId id() const { return {main, sub}; }
};

// Thread-safe. Rows are added by one thread.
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
  int64_t memory_bytes() const { return static_cast<int64_t>(rows() * sizeof(RowPlace)); }

  // As in backends::ValueStore.
  absl::StatusOr<model::RecordRef> load(const model::Record& evicted) const;
  void prefetch(const model::Record& evicted) const;

 private:
  std::optional<RowPlace> find(model::RowId row, std::shared_ptr<const Decode>* decode) const;
  absl::StatusOr<model::RecordRef> read(const model::Record& evicted) const;

  const std::shared_ptr<base::File> file_;
  const std::string name_;
  std::atomic<size_t> rows_{0};
  mutable base::Mutex mutex_;
  std::deque<RowPlace> places_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Decode> decode_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::values
