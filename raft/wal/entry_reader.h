// Reads committed entries from a write-ahead log that is being written, with little memory.
//
// A record may have been replaced by a later one with the same index, which a reader that goes
// forward cannot see. So the caller supplies the entries' terms: an index and a term identify an
// entry (thesis 3.5), and all other records are skipped.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "raft/core/log.h"
#include "raft/wal/record.h"
#include "raft/wal/segment.h"

namespace keelson::wal {

// The terms of a leader's entries from some index on, including those that it has yet to append.
class EntryTerms {
 public:
  // REQUIRES: `log` is a leader's, and log.before() <= from <= log.last().
  EntryTerms(const core::Log& log, Index from);
  // For committed entries, each of which is added in turn.
  EntryTerms() = default;
  void add(core::Position entry);
  // REQUIRES: index >= from.
  Term at(Index index) const;

 private:
  std::vector<core::Position> starts_;  // the first entry of each term
};

// One thread at a time. Keeps no file open between calls.
class EntryReader {
 public:
  // Gets an entry as stored, so possibly encrypted. Its data is valid during the call. Returns
  // false to stop after this entry.
  using Visitor = std::function<bool(const core::Entry&)>;

  // `files` must outlive the reader.
  EntryReader(base::FileSystem& files, std::string dir, EntryTerms terms)
      : files_(files), dir_(std::move(dir)), terms_(std::move(terms)) {}

  EntryTerms& terms() { return terms_; }
  // Visits the entries from `from` to `last` in order, verifying checksums. A call that continues
  // the previous one reads no record twice; any other scans from the start of a segment.
  // NotFound if the segment of `from` was removed, DataLoss for corruption, or an I/O error.
  // REQUIRES: from <= last, and `last` is committed and completely written.
  absl::Status read(Index from, Index last, const Visitor& visit);

 private:
  struct Cursor {
    SegmentName segment;
    uint64_t offset = 0;          // of the next record
    std::optional<uint32_t> crc;  // unknown before the first record
    Index next;                   // the next entry to visit
  };

  // These return true when the read is complete.
  absl::StatusOr<bool> read_segment(Index last, const Visitor& visit);
  absl::StatusOr<bool> take(const Record& record, Index last, const Visitor& visit);

  base::FileSystem& files_;
  const std::string dir_;
  EntryTerms terms_;
  std::optional<Cursor> cursor_;
};

}  // namespace keelson::wal
