#include "raft/wal/recovery.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>
#include <utility>

#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "raft/core/codec.h"
#include "raft/wal/remains.h"
#include "raft/wal/segment_reader.h"

namespace keelson::wal {

namespace {
using base::OpenMode;

constexpr char kNotTorn[] =
    "corrupt record followed by acknowledged records, so this is not a torn write";

absl::Status at(const SegmentName& segment, uint64_t offset, const absl::Status& status) {
  return base::with_context(
      "write-ahead log " + segment.text() + " at byte " + std::to_string(offset), status);
}

// `from_disk`: not what a failed sync of an earlier process has left in memory.
absl::StatusOr<std::unique_ptr<SegmentReader>> open_reader(base::FileSystem& files,
                                                           const std::string& path,
                                                           bool from_disk) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file, files.open(path, OpenMode::kRead, 0));
  if (from_disk) file->forget_cached();
  return SegmentReader::open(std::move(file));
}

// Without the zeros at the end, and none at all where there is no room for it.
absl::Status copy_segment(base::FileSystem& files, const std::string& from, const std::string& to) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<SegmentReader> reader,
                           open_reader(files, from, false));
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(to, OpenMode::kCreate, 0600));
  absl::Status error = reader->copy_to(*file);
  if (error.ok()) error = file->sync_all();
  if (!error.ok()) (void)files.remove(to);
  return error;
}

// A good record, and where it was read.
struct PlacedRecord {
  Record record;
  size_t segment = 0;        // position in Recovered::segments
  uint64_t data_offset = 0;  // of record.data in that segment
};

class Scanner {
 public:
  Scanner(base::FileSystem& files, const std::string& dir, Index from, Recovered& out)
      : files_(files), dir_(dir), from_(from), out_(out) {}

  absl::Status run() {
    absl::Status status = segments();
    if (out_.skipped.ok()) return status;
    const bool complete = status.ok() && seen_state_ && !out_.entries.empty() &&
                          out_.entries.front().index <= from_.next();
    return complete ? status : out_.skipped;
  }

 private:
  absl::Status segments() {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.list(dir_));
    KEELSON_RETURN_IF_ERROR(pick_segments(names, from_, out_.segments));
    if (out_.segments.empty())
      return absl::DataLossError("no write-ahead log segment found in " + dir_);
    const uint64_t first = out_.segments.front().first.value();
    out_.last = Index(first == 0 ? 0 : first - 1);
    for (size_t i = 0; i < out_.segments.size(); ++i) {
      KEELSON_RETURN_IF_ERROR(segment(i));
    }
    if (!seen_metadata_) return absl::DataLossError("the write-ahead log has no metadata record");
    return absl::OkStatus();
  }

  absl::Status segment(size_t position) {
    const SegmentName& name = out_.segments[position];
    // A failed sync ends the process, so only the segment that was being written can have seen one.
    const bool last = position + 1 == out_.segments.size();
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<SegmentReader> reader,
                             open_reader(files_, dir_ + "/" + name.text(), last));
    uint64_t offset = 0;
    while (true) {
      KEELSON_RETURN_IF_ERROR(good_records(*reader, position, offset));
      KEELSON_ASSIGN_OR_RETURN(out_.remains_end, reader->nonzero_end(offset));
      const uint64_t left = reader->size() - offset;
      const bool has_clean_end = out_.remains_end == offset && left >= kFrameHead;
      if (has_clean_end) break;
      KEELSON_ASSIGN_OR_RETURN(const std::string_view rest, reader->rest(offset, out_.remains_end));
      Record record;
      size_t size = 0;
      const FrameResult result = read_frame(rest, record, size);
      // Also what a copy of a segment under another number looks like, so it is never skipped.
      if (result == FrameResult::kRecord && record.type == RecordType::kCrc)
        return at(name, offset, absl::DataLossError("checksum mismatch"));
      const bool torn =
          result == FrameResult::kShort || has_zero_sector(rest.substr(0, size), offset);
      const absl::Status damage = at(name, offset, judge(result, rest, last, torn));
      if (damage.ok()) {
        out_.cut_off = last && (rest.empty() || result == FrameResult::kShort);
        break;
      }
      if (from_ == Index()) return damage;
      offset += skip(damage, rest);
      if (offset == reader->size()) break;
    }
    out_.end = offset;
    out_.last_segment_bytes = reader->size();
    return absl::OkStatus();
  }

  // Takes the records from `offset` on, and moves that to the first frame that is no good record.
  absl::Status good_records(SegmentReader& reader, size_t position, uint64_t& offset) {
    while (true) {
      KEELSON_ASSIGN_OR_RETURN(const std::string_view frame, reader.frame_at(offset));
      PlacedRecord placed{.record = {}, .segment = position, .data_offset = offset};
      size_t size = 0;
      if (read_frame(frame, placed.record, size) != FrameResult::kRecord) return absl::OkStatus();
      if (!check_sum(placed.record)) return absl::OkStatus();
      if (!placed.record.data.empty())
        placed.data_offset += static_cast<uint64_t>(placed.record.data.data() - frame.data());
      if (const absl::Status status = take(placed); !status.ok())
        return at(out_.segments[position], offset, status);
      if (out_.last >= from_) out_.earlier_crcs.push_back(out_.crc);
      offset += size;
    }
  }

  // Of a frame that is no good record. OK if the segment ends there.
  absl::Status judge(FrameResult result, std::string_view rest, bool last, bool looks_torn) {
    const bool ends = result == FrameResult::kEnd;
    if (!ends && !(last && looks_torn)) {
      return absl::DataLossError(result == FrameResult::kRecord ? "checksum mismatch"
                                                                : "corrupt record");
    }
    if (holds_synced_records(rest)) return absl::DataLossError(kNotTorn);
    out_.torn = !ends;
    return absl::OkStatus();
  }

  // Returns how far the next good record is. Only what follows counts.
  size_t skip(const absl::Status& damage, std::string_view rest) {
    out_.skipped.Update(damage);
    out_.entries.clear();
    foreign_.reset();
    seen_state_ = false;
    const ChainedRecord next = next_chained_record(rest);
    out_.crc = next.crc_before;
    return next.offset;
  }

  // The running checksum; a crc record may start it, as when reading begins at a later segment.
  bool check_sum(const Record& record) {
    if (record.type == RecordType::kCrc) {
      if (out_.crc != 0 && out_.crc != record.crc) return false;
      out_.crc = record.crc;
      return true;
    }
    uint32_t sum = base::crc32c(out_.crc, record.data);
    if (sum != record.crc) return false;
    out_.crc = sum;
    return true;
  }

  absl::Status take(const PlacedRecord& placed) {
    const Record& record = placed.record;
    // It counts if a state is right behind it; without one, a crash has cut them apart.
    std::optional<SnapshotRecord> foreign = std::exchange(foreign_, std::nullopt);
    switch (record.type) {
      case RecordType::kCrc:
        return absl::OkStatus();
      case RecordType::kMetadata:
        if (seen_metadata_ && out_.metadata != record.data)
          return absl::DataLossError("conflicting metadata");
        seen_metadata_ = true;
        out_.metadata = std::string(record.data);
        return absl::OkStatus();
      case RecordType::kState:
        if (!core::decode(record.data, out_.state))
          return absl::DataLossError("malformed hard state");
        seen_state_ = true;
        if (foreign && out_.state.commit >= foreign->index) {
          out_.entries.clear();
          out_.last = foreign->index;
          out_.snapshots.push_back(*std::move(foreign));
        }
        return absl::OkStatus();
      case RecordType::kSnapshot: {
        SnapshotRecord snapshot;
        if (!decode(record.data, snapshot)) return absl::DataLossError("malformed snapshot record");
        // Nobody is elected in term 1, so only a restore writes a vote there.
        if (out_.state.term == Term(1) && out_.state.vote != MemberId())
          out_.restored_at = snapshot.index;
        if (replaces_log(snapshot)) {
          foreign_ = std::move(snapshot);
        } else {
          out_.snapshots.push_back(std::move(snapshot));
        }
        return absl::OkStatus();
      }
      case RecordType::kEntry:
      case RecordType::kSealedEntry:
        return take_entry(placed);
    }
    return absl::DataLossError("unknown record type");
  }

  // A state that came from another member stands for entries that this log has not, or has
  // otherwise: nothing before the record counts any more.
  bool replaces_log(const SnapshotRecord& snapshot) const {
    const std::vector<EntryPlace>& entries = out_.entries;
    if (snapshot.index > out_.last) return true;
    if (entries.empty() || snapshot.index < entries.front().index) return false;
    return entries[snapshot.index.value() - entries.front().index.value()].term != snapshot.term;
  }

  absl::Status take_entry(const PlacedRecord& placed) {
    const Record& record = placed.record;
    core::Entry entry;
    if (!core::decode(record.data, entry)) return absl::DataLossError("malformed entry");
    if (entry.index == Index()) return absl::DataLossError("entry without an index");
    std::vector<EntryPlace>& entries = out_.entries;
    if (!entries.empty()) {
      if (entry.index > entries.back().index.next())
        return absl::DataLossError("gap in the entry indexes");
      // A later entry with the same index replaces an uncommitted tail.
      while (!entries.empty() && entries.back().index >= entry.index) entries.pop_back();
    }
    out_.last = entry.index;
    EntryPlace place{entry.index,
                     entry.term,
                     entry.type,
                     record.type == RecordType::kSealedEntry,
                     static_cast<uint32_t>(placed.segment),
                     static_cast<uint32_t>(entry.data.size()),
                     0};
    if (!entry.data.empty()) {
      place.data_offset =
          placed.data_offset + static_cast<uint64_t>(entry.data.data() - record.data.data());
    }
    entries.push_back(place);
    return absl::OkStatus();
  }

  base::FileSystem& files_;
  const std::string& dir_;
  const Index from_;
  Recovered& out_;
  bool seen_metadata_ = false;
  bool seen_state_ = false;                // since the last skipped record
  std::optional<SnapshotRecord> foreign_;  // the last record, if it replaces the log
};

// What one read needs for the data of the span's first entry, and of those that follow within
// `limit` bytes of its segment.
uint64_t bytes_to_read(const Recovered& recovered, EntrySpan span, uint64_t limit) {
  const EntryPlace& first = recovered.entries[span.begin];
  uint64_t bytes = first.data_size;
  for (size_t i = span.begin + 1; i < span.end; ++i) {
    const EntryPlace& next = recovered.entries[i];
    if (next.segment != first.segment) break;
    if (next.data_size == 0) continue;
    const uint64_t with_next = next.data_offset + next.data_size - first.data_offset;
    if (with_next > limit) break;
    bytes = with_next;
  }
  return bytes;
}
}  // namespace

absl::Status recover(base::FileSystem& files, const std::string& dir, Index from, Recovered& out) {
  out = {};
  return Scanner(files, dir, from, out).run();
}

// Without room for the copy the start goes on: what is cut off was never acknowledged.
absl::Status repair(base::FileSystem& files, const std::string& dir, const Recovered& recovered) {
  if (!recovered.torn) return absl::OkStatus();
  const std::string path = dir + "/" + recovered.segments.back().text();
  const absl::Status error = copy_segment(files, path, path + ".broken");
  if (!error.ok() && base::errno_of(error) != ENOSPC) return error;
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(path, OpenMode::kReadWrite, 0));
  KEELSON_RETURN_IF_ERROR(file->truncate(recovered.end));
  KEELSON_RETURN_IF_ERROR(file->sync_all());
  return files.sync_dir(dir);
}

absl::Status read_entries(base::FileSystem& files, const std::string& dir,
                          const Recovered& recovered, EntrySpan span, const EntryVisitor& visit) {
  KEELSON_CHECK(span.end <= recovered.entries.size(), "the span exceeds the recovered entries");
  constexpr uint64_t kWindow = uint64_t{4} << 20;
  std::unique_ptr<base::File> file;
  uint32_t open_segment = UINT32_MAX;
  std::string window;
  uint64_t window_at = 0;
  for (size_t i = span.begin; i < span.end; ++i) {
    const EntryPlace& place = recovered.entries[i];
    if (place.segment != open_segment) {
      std::string path = dir + "/" + recovered.segments[place.segment].text();
      KEELSON_ASSIGN_OR_RETURN(file, files.open(path, OpenMode::kRead, 0));
      open_segment = place.segment;
      window.clear();
    }
    bool inside = place.data_offset >= window_at &&
                  place.data_offset + place.data_size <= window_at + window.size();
    if (!inside && place.data_size > 0) {
      const uint64_t wanted = bytes_to_read(recovered, {i, span.end}, kWindow);
      KEELSON_RETURN_IF_ERROR(file->read_at(place.data_offset, wanted, window));
      window_at = place.data_offset;
      if (window.size() < place.data_size)
        return absl::DataLossError("the write-ahead log was truncated while it was being read");
    }
    std::string_view data;
    if (place.data_size > 0) {
      data = std::string_view(window).substr(place.data_offset - window_at, place.data_size);
    }
    KEELSON_RETURN_IF_ERROR(visit(place, data));
  }
  return absl::OkStatus();
}

}  // namespace keelson::wal
