#include "raft/wal/entry_reader.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "raft/core/codec.h"

namespace keelson::wal {

namespace {
constexpr size_t kEntryReaderWindow = size_t{256} << 10;
}  // namespace

EntryTerms::EntryTerms(const core::Log& log, Index from) {
  KEELSON_CHECK(log.term(from).has_value(), "the first term must be in memory");
  for (Index index = from; index <= log.last().index; index = index.next())
    add({index, *log.term(index)});
}

void EntryTerms::add(core::Position entry) {
  if (starts_.empty() || starts_.back().term != entry.term) starts_.push_back(entry);
}

Term EntryTerms::at(Index index) const {
  const auto after = std::ranges::upper_bound(starts_, index, {}, &core::Position::index);
  KEELSON_CHECK(after != starts_.begin(), "the term of an earlier entry is unknown");
  return std::prev(after)->term;
}

absl::Status EntryReader::read(Index from, Index last, const Visitor& visit) {
  KEELSON_CHECK(from <= last, "a read has at least one entry");
  std::vector<SegmentName> segments;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.list(dir_));
  // Not pick_segments(): a listing that runs beside removals may have gaps among older segments.
  for (const std::string& name : names) {
    SegmentName segment;
    if (!parse_segment_name(name, segment)) continue;
    if (segment.first <= from) segments.clear();
    segments.push_back(segment);
  }
  if (segments.empty() || segments.front().first > from) {
    return absl::NotFoundError("entry " + std::to_string(from.value()) +
                               " is no longer in the write-ahead log");
  }
  if (!cursor_ || from < cursor_->next || cursor_->segment.sequence < segments.front().sequence) {
    cursor_ = Cursor{segments.front(), 0, std::nullopt, from};
  }
  cursor_->next = from;
  for (const SegmentName& segment : segments) {
    if (segment.sequence < cursor_->segment.sequence) continue;
    if (segment != cursor_->segment) cursor_ = Cursor{segment, 0, cursor_->crc, cursor_->next};
    const absl::StatusOr<bool> complete = read_segment(last, visit);
    if (!complete.ok()) {
      const std::string offset = std::to_string(std::exchange(cursor_, std::nullopt)->offset);
      return base::with_context("write-ahead log " + segment.text() + " at byte " + offset,
                                complete.status());
    }
    if (*complete) return absl::OkStatus();
  }
  const Index missing = std::exchange(cursor_, std::nullopt)->next;
  return absl::DataLossError("the write-ahead log lacks entry " + std::to_string(missing.value()));
}

// The window may end in a write in progress, but that lies after `last` and is never parsed.
absl::StatusOr<bool> EntryReader::read_segment(Index last, const Visitor& visit) {
  const std::string path = dir_ + "/" + cursor_->segment.text();
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files_.open(path, base::OpenMode::kRead, 0));
  std::string window;
  for (size_t wanted = kEntryReaderWindow;;) {
    KEELSON_RETURN_IF_ERROR(file->read_at(cursor_->offset, wanted, window));
    std::string_view rest = window;
    Record record;
    size_t size = 0;
    FrameResult result = FrameResult::kEnd;
    while ((result = read_frame(rest, record, size)) == FrameResult::kRecord) {
      KEELSON_ASSIGN_OR_RETURN(const bool complete, take(record, last, visit));
      cursor_->offset += size;
      if (complete) return true;
      rest.remove_prefix(size);
    }
    const bool file_continues = window.size() == wanted;
    if (result == FrameResult::kEnd && !(rest.empty() && file_continues)) return false;
    if (result == FrameResult::kDamaged || !file_continues)
      return absl::DataLossError("corrupt record");
    if (rest.size() == window.size()) wanted *= 2;  // one record is larger than the window
  }
}

absl::StatusOr<bool> EntryReader::take(const Record& record, Index last, const Visitor& visit) {
  const uint32_t crc = record.type == RecordType::kCrc
                           ? cursor_->crc.value_or(record.crc)
                           : base::crc32c(cursor_->crc.value_or(0), record.data);
  if (crc != record.crc) return absl::DataLossError("checksum mismatch");
  cursor_->crc = crc;
  if (record.type != RecordType::kEntry && record.type != RecordType::kSealedEntry) return false;
  core::Entry entry;
  if (!core::decode(record.data, entry)) return absl::DataLossError("malformed entry");
  if (entry.index != cursor_->next || entry.term != terms_.at(entry.index)) return false;
  entry.sealed = record.type == RecordType::kSealedEntry;
  cursor_->next = entry.index.next();
  return !visit(entry) || entry.index == last;
}

}  // namespace keelson::wal
