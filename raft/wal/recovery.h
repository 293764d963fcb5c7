// Reads a write-ahead log after a crash, by etcd's rules and one stricter.
//
// Reading changes nothing. A torn tail (docs/formats/data_directory.md) is cut when the log is
// opened to be written, after a copy to *.broken; any other corruption is a DataLoss error.
// So is a tail that looks torn, or like the end, but has synced records behind it (remains.h):
// etcd, whose database file is ahead of what such a cut leaves, would not serve it either.
//
// Corrupt records are skipped if nothing that the caller needs can have been among them: a hard
// state follows them, and so do all entries after the caller's checkpoint.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "raft/core/types.h"
#include "raft/wal/record.h"
#include "raft/wal/segment.h"

namespace keelson::wal {

// Where an entry lies; its bytes are read when they are needed.
struct EntryPlace {
  Index index;
  Term term;
  core::EntryType type = core::EntryType::kNormal;
  bool sealed = false;   // as core::Entry has it
  uint32_t segment = 0;  // position in Recovered::segments
  uint32_t data_size = 0;
  uint64_t data_offset = 0;
};

struct Recovered {
  std::vector<SegmentName> segments;
  std::string metadata;                   // identical in every segment
  core::HardState state;                  // the last one
  std::vector<SnapshotRecord> snapshots;  // all, in order
  std::vector<EntryPlace> entries;        // consecutive; what was overwritten is gone
  Index last;                             // the next entry comes behind this one
  uint32_t crc = 0;                       // the running checksum at the end
  std::vector<uint32_t> earlier_crcs;     // the same at each record from entry `from` on
  uint64_t end = 0;                       // offset of the end in the last segment
  uint64_t remains_end = 0;               // if above `end`, only zeros follow from there
  bool torn = false;                      // what lies behind the end has to go
  // The last segment's file ends with or within a record. A segment in use has zeros after its
  // records, except for a moment when it is full. So this is also what a partial copy looks like.
  bool cut_off = false;
  uint64_t last_segment_bytes = 0;
  absl::Status skipped;  // the first corruption that was skipped
  Index restored_at;  // if the log begins with a restored snapshot, which no entry has: its index
};

// Reads every segment in `dir` from the one that holds `from` on, which is the index of the
// checkpoint, or 0. DataLoss, or an I/O error.
absl::Status recover(base::FileSystem& files, const std::string& dir, Index from, Recovered& out);

// Cuts the torn tail, if there is one, and keeps a copy of its segment.
absl::Status repair(base::FileSystem& files, const std::string& dir, const Recovered& recovered);

// Positions in Recovered::entries; `end` is not among them.
struct EntrySpan {
  size_t begin = 0, end = 0;
};

using EntryVisitor = std::function<absl::Status(const EntryPlace&, std::string_view data)>;

// Calls `visit` with the data of the entries of `recovered`, in order; the view is valid during the
// call. Stops at the first error, whether from reading or from `visit`.
absl::Status read_entries(base::FileSystem& files, const std::string& dir,
                          const Recovered& recovered, EntrySpan span, const EntryVisitor& visit);

}  // namespace keelson::wal
