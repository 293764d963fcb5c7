// Walking the rows of bucket `key` in their order, outside of the writer.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

// The 17 or 18 bytes of a row's key: main, '_', sub, and 't' for a tombstone.
void append_row_key(const model::Record& record, std::string& out);

// Holds one of the machine's pin counts for as long as it lives. It waits for a slice that is under
// way, since a version whose chain is cut but whose row is not blanked yet would look like a newest
// one. [reader]
class CountedPin {
 public:
  CountedPin(const StateMachine& machine, std::atomic<int64_t>& pins) : pins_(pins) {
    pins_.fetch_add(1);
    std::lock_guard wait(machine.removal_mutex());
  }
  ~CountedPin() { pins_.fetch_sub(1); }
  CountedPin(const CountedPin&) = delete;
  CountedPin& operator=(const CountedPin&) = delete;

 private:
  std::atomic<int64_t>& pins_;
};

// No row is removed.
struct RowPin : CountedPin {
  explicit RowPin(const StateMachine& machine) : CountedPin(machine, machine.row_pins()) {}
};
// Together with a RowPin: no record is freed.
struct RecordPin : CountedPin {
  explicit RecordPin(const StateMachine& machine) : CountedPin(machine, machine.record_pins()) {}
};

// Reads rows in chunks, each under a pin of its own, so that a slow walk holds back nothing but
// removal. Without a RowPin, it misses the rows that are removed meanwhile.
class RowWalk {
 public:
  // Rows with from <= main revision <= to.
  RowWalk(const StateMachine& machine, Revision from, Revision to)
      : machine_(machine), main_(from), to_(to) {}

  // Calls visit(record) for the next rows, pinned; false when the walk is at its end. `visit` must
  // be quick and may keep nothing but counted references.
  template <class Visit>
  bool next(size_t max_rows, Visit visit) {
    if (done_) return false;
    Epochs::Pin pin = machine_.pin();
    LogView log = machine_.view().log;
    LogPosition at = log.lower(main_, sub_);
    for (size_t rows = 0; rows < max_rows; ++rows) {
      if (log.at_end(at) || log[at.segment].main(at.entry) > to_) {
        done_ = true;
        return rows > 0;
      }
      const LogSegment& segment = log[at.segment];
      const LogEntry& entry = segment.entries[at.entry];
      const model::Record* record = entry.record.load(std::memory_order_acquire);
      if (record != nullptr) visit(*record);
      main_ = segment.main(at.entry);
      sub_ = entry.sub + 1;
      if (++at.entry == log.entries(at.segment)) at = {at.segment + 1, 0};
    }
    return true;
  }

 private:
  const StateMachine& machine_;
  Revision main_;
  uint32_t sub_ = 0;
  Revision to_;
  bool done_ = false;
};

}  // namespace keelson::engine
