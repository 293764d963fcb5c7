// Gives one request the values of evicted records.
//
// The first error is kept and later calls read nothing, so the caller checks error() once, at the
// end. One thread. The records must not be removed meanwhile: the thread is the writer, or it holds
// an epoch or a RowPin.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/model/errors.h"
#include "api/model/record.h"
#include "backends/state/engine/value_cache.h"

namespace keelson::engine {

// A new reference to a record of the state.
inline model::RecordRef share_record(const model::Record& record) {
  return model::RecordRef::share(const_cast<model::Record*>(&record));
}

// Reads the value and reports a failure to CacheOptions::on_unreadable.
absl::StatusOr<model::RecordRef> load_evicted(const CacheOptions& cache,
                                              const model::Record& evicted);

class ValueLoader {
 public:
  ValueLoader(ValueCache& cache, Evicted mode) : cache_(cache), mode_(mode) {}

  model::Error error() const { return error_; }
  // Whether error() is about a value that decides what the request does.
  bool undecided() const { return undecided_; }

  // --- values for the response ---

  // Announces the records whose values the response has. False if it cannot or need not be built.
  bool admit(std::span<const model::Record* const> records);
  // Appends the record as a field with this tag, unless that fails.
  void append(const model::Record& record, char tag, std::string& out);
  // The record with its value; null if that fails.
  model::RecordRef share(const model::Record& record);
  int64_t loaded_bytes() const { return loaded_bytes_; }

  // --- values that decide; Evicted::kOmit reads them too ---

  // The record with its value; null if that fails.
  model::RecordRef require(const model::Record& record);
  // Requires the value now, so that kept() cannot fail in the middle of a change.
  bool keep(const model::Record& record);
  std::string_view kept(const model::Record& record) const;

 private:
  model::RecordRef load(const model::Record& evicted);
  bool within_limit(int64_t more_bytes);

  ValueCache& cache_;
  const Evicted mode_;
  model::Error error_ = model::Error::kNone;
  bool undecided_ = false;
  bool hot_ = false;  // the last admit() was for few records, unlike a scan
  int64_t loaded_bytes_ = 0;
  std::vector<std::pair<const model::Record*, model::RecordRef>> kept_;
};

}  // namespace keelson::engine
