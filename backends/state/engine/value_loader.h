// Gives one request the values of evicted records, and the memory for its response.
//
// The first error is kept and later calls read nothing, so the caller checks error() once, at the
// end. One thread. The records must not be removed meanwhile: the thread is the writer, or it holds
// an epoch or a RowPin.
#pragma once

#include <algorithm>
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
  // What it does if others occupy the budget. A response beyond the budget's capacity always fails,
  // with kResponseExceedsMemory.
  enum class IfBusy : uint8_t { kFail, kOverdraw };

  ValueLoader(ValueCache& cache, Evicted mode, IfBusy if_busy = IfBusy::kFail)
      : cache_(cache), mode_(mode), if_busy_(if_busy) {}
  // `ticket` may be null.
  ValueLoader(ValueCache& cache, Evicted mode, MemoryTicket* ticket)
      : cache_(cache), mode_(mode), if_busy_(IfBusy::kFail), ticket_(ticket) {}

  model::Error error() const { return error_; }
  // Whether error() is about a value that decides what the request does.
  bool undecided() const { return undecided_; }

  // --- values for the response ---

  // Adds `bytes` to the size of the response. False if it cannot or need not be built.
  bool reserve(int64_t bytes);
  // From now on, each byte is held this many times while the response is built.
  void set_copies(int64_t copies) { copies_ = copies; }
  // For clients that may leave a response unread for long.
  void lower_priority() { priority_ = base::MemoryBudget::Priority::kLow; }
  base::Reservation take_memory();
  // Announces and reserves the records whose values the response has. False as for reserve().
  // `is_page`: they are a part of a longer list, and so of a scan however few they are.
  bool admit(std::span<const model::Record* const> records, bool is_page = false);
  // Loads the values for a write that will need them. Its errors show in error().
  void preload(std::span<const model::Record* const> records);
  // Appends the record as a field with this tag, unless that fails.
  void append(const model::Record& record, char tag, std::string& out);
  // The record with its value; null if that fails.
  model::RecordRef share(const model::Record& record);

  // --- values that decide; Evicted::kOmit reads them too ---

  // The record with its value; null if that fails.
  model::RecordRef require(const model::Record& record);
  // Requires the value now, so that kept() cannot fail in the middle of a change.
  bool keep(const model::Record& record);
  std::string_view kept(const model::Record& record) const;

 private:
  model::RecordRef load(const model::Record& evicted);
  bool may_wait() const { return mode_ != Evicted::kFail && mode_ != Evicted::kIfCached; }

  ValueCache& cache_;
  const Evicted mode_;
  const IfBusy if_busy_;
  base::MemoryBudget::Priority priority_ = base::MemoryBudget::Priority::kNormal;
  MemoryTicket* ticket_ = nullptr;
  int64_t copies_ = 1;
  model::Error error_ = model::Error::kNone;
  bool undecided_ = false;
  ValueCache::Reader reader_ = ValueCache::Reader::kScan;  // by the last admit()
  int64_t bytes_ = 0, reserved_ = 0;                       // of the response
  std::vector<base::Reservation> memory_;
  std::vector<std::pair<const model::Record*, model::RecordRef>> kept_;
};

}  // namespace keelson::engine
