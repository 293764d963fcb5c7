// A range read in bounded pieces from one revision (RangeStream, and large lists). Not thread-safe:
// one call at a time. Between calls it holds no lock and keeps no version from being compacted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/base/memory_budget.h"
#include "api/model/errors.h"

namespace keelson::model {

class RangeCursor {
 public:
  virtual ~RangeCursor() = default;
  struct Chunk {
    Error error = Error::kNone;  // kCompacted if the revision vanished meanwhile
    std::string kvs;             // ready RangeResponse.kvs fields
    size_t keys = 0;
    bool last = false;  // then revision, more and count are those of the whole range
    Revision revision = 0;
    Term term;
    bool more = false;
    int64_t count = 0;
    base::Reservation memory;  // of `kvs`
  };
  // The next at most `max_keys` keys, stopping after `max_bytes` once at least one is in.
  // kValueEvicted, and no progress, if that needs the disk and the cursor is a Store's.
  virtual Chunk next(size_t max_keys, size_t max_bytes) = 0;
  // The same after kValueEvicted. The cursor must live until `done` is called, on any thread.
  virtual void next_from_disk(size_t max_keys, size_t max_bytes, base::Done<Chunk> done) {
    std::move(done)(next(max_keys, max_bytes));
  }

  // What the chunks will add up to. The fields are those of Chunk.
  struct Summary {
    Error error = Error::kNone;
    size_t kvs_bytes = 0;
    Revision revision = 0;
    Term term = {};
    bool more = false;
    int64_t count = 0;
  };
  // Reads the index only. REQUIRES: the range is sorted by key, and no chunk has been read.
  virtual Summary summarize() = 0;
};

}  // namespace keelson::model
