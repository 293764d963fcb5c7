#include "raft/wal/wal.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "raft/core/codec.h"

namespace keelson::wal {

namespace {
using base::OpenMode;

// The kernel keeps what is written in one call in pages as large as that, and ext4 looks at all
// blocks of such a page in every small write and sync of it: with 1 MiB here, a commit of one put
// costs a sixth more.
constexpr uint64_t kZeroChunk = uint64_t{64} << 10;
// A cut that found no room is tried again behind so many bytes, for trying takes what is left of
// the disk for a moment.
constexpr uint64_t kCutAgain = uint64_t{8} << 20;
// Upper bound of the records that a segment begins with, but for the metadata.
constexpr uint64_t kHeadRecords = 512;
// Segments on a tight disk are this many times smaller.
constexpr uint64_t kTightDivisor = 8;

absl::Status fill_zero(base::File& file, uint64_t begin, uint64_t end) {
  const std::string zeros(std::min(kZeroChunk, end - std::min(begin, end)), '\0');
  for (uint64_t at = begin; at < end; at += zeros.size()) {
    std::string_view piece =
        std::string_view(zeros).substr(0, std::min<uint64_t>(zeros.size(), end - at));
    KEELSON_RETURN_IF_ERROR(file.write_at(at, piece));
  }
  return absl::OkStatus();
}

// The remains of a torn write must never be read as records.
absl::Status clear_remains(base::File& file, uint64_t begin, uint64_t end) {
  std::string chunk;
  for (uint64_t at = begin; at < end; at += kZeroChunk) {
    KEELSON_RETURN_IF_ERROR(file.read_at(at, std::min(kZeroChunk, end - at), chunk));
    if (is_all_zeros(chunk)) continue;
    KEELSON_RETURN_IF_ERROR(fill_zero(file, at, at + chunk.size()));
  }
  return absl::OkStatus();
}

// Where a file system cannot reserve space, as ext3 and NFSv3, only zeros keep it for a full disk.
// They are synced in pieces, since one large flush would stand in front of the log's own syncs.
absl::Status occupy_space(base::File& file, uint64_t begin, uint64_t end) {
  if (!file.lacks_space()) return absl::OkStatus();
  for (uint64_t at = begin; at < end; at += ZeroAhead::kStepBytes) {
    KEELSON_RETURN_IF_ERROR(fill_zero(file, at, std::min(end, at + ZeroAhead::kStepBytes)));
    KEELSON_RETURN_IF_ERROR(file.sync_data());
  }
  return absl::OkStatus();
}

// Gives the last segment, whose records reach `end`, its full size. On a tight disk it gives back
// most of its unused space instead, or a small volume would be full from the start.
absl::Status fit_tail(base::FileSystem& files, const WalOptions& options, uint64_t end,
                      base::File& tail, uint64_t& size) {
  const absl::StatusOr<uint64_t> free = files.free_bytes(options.dir);
  if (free.ok() && *free / 4 + size / 4 < options.segment_bytes) {
    const uint64_t small = end + options.segment_bytes / kTightDivisor;
    if (size <= small) return absl::OkStatus();
    size = small;
    return tail.truncate(size);
  }
  if (size >= options.segment_bytes) return absl::OkStatus();
  const uint64_t old_size = std::exchange(size, options.segment_bytes);
  KEELSON_RETURN_IF_ERROR(tail.allocate(size));
  return occupy_space(tail, old_size, size);
}

// A last segment that ends at its last record looks like a partial copy (Recovered::cut_off). A
// crash in cut() leaves one, and so does a write that uses up the file. The added zeros are a hole,
// so they are no room.
absl::Status mark_end(base::File& tail, uint64_t end) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, tail.size());
  if (size >= end + kFrameHead) return absl::OkStatus();
  const absl::Status error = tail.truncate(end + kFrameHead);
  return base::errno_of(error) == ENOSPC ? absl::OkStatus() : error;
}

// A new segment without its name, under etcd's lock. One that fails gives back what it got of the
// disk: the old segment, which goes on, may need it. `may_take_long` allows occupy_space().
absl::Status make_segment(base::FileSystem& files, const std::string& path, uint64_t bytes,
                          bool may_take_long, std::unique_ptr<base::File>& out) {
  KEELSON_ASSIGN_OR_RETURN(out, files.open(path, OpenMode::kCreate, 0600));
  absl::Status error = out->lock(base::LockKind::kOfd);
  if (error.ok()) error = out->allocate(bytes);
  if (error.ok() && may_take_long) error = occupy_space(*out, 0, bytes);
  if (error.ok()) error = out->sync_all();
  if (!error.ok()) (void)files.remove(path);
  return error;
}

void append_state(std::string& out, const core::HardState& state, uint32_t& crc) {
  std::string data;
  core::encode(state, data);
  append_frame(out, RecordType::kState, data, {}, crc);
}

// Segments without their names, ours and etcd's. The folder may hold files of others.
bool unfinished(std::string_view name) {
  return name == "0.tmp" || name == "1.tmp" || name == "cut.tmp";
}

// What a crash has left of a log's creation; nothing in it was ever promised. EWOULDBLOCK if
// another process is at it.
absl::Status remove_beginnings(base::FileSystem& files, const std::string& dir) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.list(dir));
  for (const std::string& name : names) {
    if (!unfinished(name) && !name.ends_with(".wal")) continue;
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                             base::open_to_lock(files, dir + "/" + name));
    KEELSON_RETURN_IF_ERROR(file->lock(base::LockKind::kOfd));
    KEELSON_RETURN_IF_ERROR(files.remove(dir + "/" + name));
  }
  return absl::OkStatus();
}

// Segments that were being prepared. What follows may need their room.
absl::Status remove_unfinished(base::FileSystem& files, const std::string& dir) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.list(dir));
  for (const std::string& name : names) {
    if (!unfinished(name)) continue;
    KEELSON_RETURN_IF_ERROR(files.remove(dir + "/" + name));
  }
  return absl::OkStatus();
}
}  // namespace

absl::Status Wal::exists(base::FileSystem& files, const std::string& dir, bool& out) {
  out = false;
  if (!files.exists(dir)) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.list(dir));
  out = std::any_of(names.begin(), names.end(),
                    [](const std::string& name) { return name.ends_with(".wal"); });
  return absl::OkStatus();
}

absl::Status Wal::create(base::FileSystem& files, const WalOptions& options,
                         const std::string& metadata) {
  const bool in_place = files.exists(options.dir);
  const std::string folder = in_place ? options.dir : options.dir + ".tmp";
  const std::string building = folder + "/0.tmp";
  KEELSON_RETURN_IF_ERROR(files.make_dir(folder, 0700));
  KEELSON_RETURN_IF_ERROR(remove_beginnings(files, folder));
  std::unique_ptr<base::File> file;
  KEELSON_RETURN_IF_ERROR(make_segment(files, building, options.segment_bytes, true, file));
  uint32_t crc = 0;
  std::string head, snapshot;
  append_crc_frame(head, 0);
  append_frame(head, RecordType::kMetadata, metadata, {}, crc);
  encode(SnapshotRecord{}, snapshot);
  append_frame(head, RecordType::kSnapshot, snapshot, {}, crc);
  KEELSON_RETURN_IF_ERROR(file->write_at(0, head));
  KEELSON_RETURN_IF_ERROR(file->sync_all());
  file.reset();
  KEELSON_RETURN_IF_ERROR(files.rename(building, folder + "/" + SegmentName{}.text()));
  KEELSON_RETURN_IF_ERROR(files.sync_dir(folder));
  if (!in_place) KEELSON_RETURN_IF_ERROR(files.rename(folder, options.dir));
  return files.sync_dir(base::folder_of(options.dir));
}

absl::Status Wal::lock(base::FileSystem& files, const WalOptions& options, Use use,
                       std::vector<HeldSegment>& out) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.list(options.dir));
  for (const std::string& name : names) {
    HeldSegment held;
    if (!parse_segment_name(name, held.name)) continue;
    std::string path = options.dir + "/" + name;
    KEELSON_ASSIGN_OR_RETURN(held.file, use == Use::kWrite
                                            ? files.open(path, OpenMode::kReadWrite, 0)
                                            : base::open_to_lock(files, path));
    KEELSON_RETURN_IF_ERROR(held.file->lock(base::LockKind::kOfd));
    KEELSON_ASSIGN_OR_RETURN(held.bytes, held.file->size());
    out.push_back(std::move(held));
  }
  return absl::OkStatus();
}

absl::Status Wal::open(base::FileSystem& files, const WalOptions& options,
                       const Recovered& recovered, std::vector<HeldSegment> held,
                       std::unique_ptr<Wal>& out) {
  KEELSON_CHECK(!held.empty() && held.back().name == recovered.segments.back(),
                "the locked segments are not those that were read");
  KEELSON_RETURN_IF_ERROR(remove_unfinished(files, options.dir));
  KEELSON_RETURN_IF_ERROR(repair(files, options.dir, recovered));
  std::unique_ptr<Wal> wal(new Wal(files, options));
  wal->held_ = std::move(held);
  wal->oldest_ = wal->held_.front().name.first.value();
  base::File& tail = *wal->held_.back().file;
  KEELSON_RETURN_IF_ERROR(clear_remains(tail, recovered.end, recovered.remains_end));
  KEELSON_ASSIGN_OR_RETURN(uint64_t size, tail.size());
  KEELSON_RETURN_IF_ERROR(fit_tail(files, options, recovered.end, tail, size));
  KEELSON_RETURN_IF_ERROR(mark_end(tail, recovered.end));
  // After a kill of the process alone, what was read may be in the page cache only.
  KEELSON_RETURN_IF_ERROR(tail.sync_all());
  KEELSON_RETURN_IF_ERROR(files.sync_dir(options.dir));
  wal->metadata_ = recovered.metadata;
  wal->state_ = recovered.state;
  wal->synced_crc_ = wal->crc_ = recovered.crc;
  wal->offset_ = recovered.end;
  wal->reserved_ = size;
  wal->last_index_ = recovered.last;
  out = std::move(wal);
  return absl::OkStatus();
}

absl::Status Wal::reserve(uint64_t bytes) {
  if (offset_ + bytes <= reserved_) return absl::OkStatus();
  uint64_t wanted = offset_ + bytes;
  absl::Status error = held_.back().file->allocate(wanted);
  if (error.ok()) reserved_ = wanted;
  return error;
}

absl::Status Wal::use_spare(uint64_t bytes, bool& used) {
  used = false;
  {
    std::lock_guard lock(side_mutex_);
    if (spare_ == nullptr || bytes + metadata_.size() + kHeadRecords > spare_bytes_)
      return absl::OkStatus();
  }
  used = true;
  return cut();
}

absl::Status Wal::append(std::span<const core::Entry> entries, const core::HardState& state) {
  char head[core::kMaxEntryHead];
  for (const core::Entry& entry : entries) {
    char* end = core::encode_entry_head(entry, head);
    append_frame(buffer_, entry.sealed ? RecordType::kSealedEntry : RecordType::kEntry,
                 {head, static_cast<size_t>(end - head)}, entry.data, crc_);
    last_index_ = entry.index;
  }
  if (!(state == state_)) {
    append_state(buffer_, state, crc_);
    state_ = state;
  }
  return write_buffer();
}

absl::Status Wal::repeat_state() {
  append_state(buffer_, state_, crc_);
  return write_buffer();
}

absl::Status Wal::append_snapshot(const SnapshotRecord& record) {
  KEELSON_CHECK(state_.commit >= record.index, "snapshot record beyond the commit index");
  std::string data;
  encode(record, data);
  append_frame(buffer_, RecordType::kSnapshot, data, {}, crc_);
  return write_buffer();
}

// The record comes first: without the state behind it, which a torn write may cut off, it points
// beyond what is committed, and no reader looks at it.
absl::Status Wal::restart_behind(const SnapshotRecord& record, const core::HardState& state) {
  KEELSON_CHECK(state.commit >= record.index, "snapshot record beyond the commit index");
  std::string data;
  encode(record, data);
  append_frame(buffer_, RecordType::kSnapshot, data, {}, crc_);
  append_state(buffer_, state, crc_);
  state_ = state;
  last_index_ = record.index;
  return write_buffer();
}

absl::Status Wal::write_buffer() {
  absl::Status error = held_.back().file->write_at(offset_, buffer_);
  offset_ += buffer_.size();
  bytes_written_ += buffer_.size();
  buffer_.clear();
  if (buffer_.capacity() > (size_t{8} << 20)) buffer_.shrink_to_fit();
  KEELSON_RETURN_IF_ERROR(error);
  return room() < kFrameHead ? mark_end(*held_.back().file, offset_) : absl::OkStatus();
}

// The zeros only save time, so a file system that has no room for them does without.
absl::Status Wal::zero_ahead() {
  const uint64_t bytes = std::min(zero_ahead_.on_sync(bytes_written_), room());
  if (bytes == 0) return absl::OkStatus();
  const absl::Status error = fill_zero(*held_.back().file, offset_, offset_ + bytes);
  return base::errno_of(error) == ENOSPC ? absl::OkStatus() : error;
}

absl::Status Wal::sync() {
  if (!options_.unsafe_no_fsync) {
    KEELSON_RETURN_IF_ERROR(zero_ahead());
    KEELSON_RETURN_IF_ERROR(held_.back().file->sync_data());
  }
  synced_crc_ = crc_;
  return offset_ >= std::max(cut_at_, segment_bytes()) ? cut() : absl::OkStatus();
}

uint64_t Wal::segment_bytes() const {
  return options_.segment_bytes / (tight_.load(std::memory_order_relaxed) ? kTightDivisor : 1);
}

// Ends the segment at its last record and goes on in the spare. The new file gets its name only
// when its head is durable, so that a name always stands for a readable segment. Without room for a
// new segment the old one goes on: its size is no limit to a reader.
absl::Status Wal::cut() {
  HeldSegment next{{held_.back().name.sequence + 1, last_index_.next()}, nullptr};
  std::string spare_path;
  absl::Status prepared = take_spare(next.file, spare_path);
  if (prepared.ok() && kept_room_ > 0) {
    const uint64_t needed = kept_room_ + metadata_.size() + kHeadRecords;
    const absl::StatusOr<uint64_t> size = next.file->size();
    prepared = size.status();
    if (prepared.ok() && *size < needed) prepared = next.file->allocate(needed);
    if (!prepared.ok()) (void)files_.remove(spare_path);
  }
  if (!prepared.ok()) {
    if (base::errno_of(prepared) != ENOSPC) return prepared;
    cut_at_ = offset_ + kCutAgain;
    return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(held_.back().file->truncate(offset_));
  KEELSON_RETURN_IF_ERROR(held_.back().file->sync_all());
  append_crc_frame(buffer_, crc_);
  append_frame(buffer_, RecordType::kMetadata, metadata_, {}, crc_);
  append_state(buffer_, state_, crc_);
  held_.back().bytes = offset_;
  {
    std::lock_guard lock(side_mutex_);
    finished_path_ = path(held_.back().name.text());
  }
  held_.push_back(std::move(next));
  offset_ = cut_at_ = 0;
  KEELSON_ASSIGN_OR_RETURN(reserved_, held_.back().file->size());
  KEELSON_RETURN_IF_ERROR(write_buffer());
  KEELSON_RETURN_IF_ERROR(held_.back().file->sync_all());
  KEELSON_RETURN_IF_ERROR(files_.rename(spare_path, path(held_.back().name.text())));
  return files_.sync_dir(options_.dir);
}

// The prepared spare, or else a new one: the log does not wait for zeros.
absl::Status Wal::take_spare(std::unique_ptr<base::File>& file, std::string& spare_path) {
  {
    std::lock_guard lock(side_mutex_);
    spare_path = spare_path_;
    if (spare_ != nullptr) {
      file = std::move(spare_);
      return absl::OkStatus();
    }
  }
  spare_path = path("cut.tmp");  // not the name that prepare_spare() may be working on
  return make_segment(files_, spare_path, segment_bytes(), false, file);
}

absl::Status Wal::prepare_spare() {
  {
    std::lock_guard lock(side_mutex_);
    if (spare_ != nullptr) return absl::OkStatus();
  }
  // The previous spare may not have been renamed yet.
  const std::string making = path(std::to_string(spare_count_ % 2) + ".tmp");
  const uint64_t size = segment_bytes();
  std::unique_ptr<base::File> file;
  KEELSON_RETURN_IF_ERROR(make_segment(files_, making, size, true, file));
  std::lock_guard lock(side_mutex_);
  spare_ = std::move(file);
  spare_path_ = making;
  spare_bytes_ = size;
  ++spare_count_;
  return absl::OkStatus();
}

// A file that cannot be removed is reused by a later spare.
void Wal::drop_spare() {
  std::unique_lock lock(side_mutex_);
  const std::unique_ptr<base::File> spare = std::move(spare_);
  const std::string spare_path = spare_path_;
  lock.unlock();
  if (spare != nullptr) (void)files_.remove(spare_path);
}

// Only zeros are cut off, so a failure or a crash may leave either size.
void Wal::trim_tail() {
  const uint64_t size =
      offset_ + std::max(kept_room_ + kHeadRecords, options_.segment_bytes / kTightDivisor);
  if (reserved_ <= size) return;
  reserved_ = size;
  (void)held_.back().file->truncate(size);
}

void Wal::uncache_finished() {
  std::unique_lock lock(side_mutex_);
  const std::string finished = std::exchange(finished_path_, {});
  lock.unlock();
  if (finished.empty()) return;
  const absl::StatusOr<std::unique_ptr<base::File>> file =
      files_.open(finished, OpenMode::kRead, 0);
  if (file.ok()) (*file)->forget_cached();
}

size_t Wal::releasable(Index index, bool all) const {
  const bool tight = tight_.load(std::memory_order_relaxed) && options_.min_segments != SIZE_MAX;
  const size_t kept = all || tight ? 1 : options_.min_segments;
  size_t count = 0;
  // The segment that holds `index` is the last one whose first index is at or below it.
  while (held_.size() - count > kept && held_[count + 1].name.first <= index) ++count;
  return count;
}

uint64_t Wal::releasable_bytes(Index index, bool all) const {
  uint64_t bytes = 0;
  for (const HeldSegment& each : std::span(held_).first(releasable(index, all)))
    bytes += each.bytes;
  return bytes;
}

bool Wal::release(Index index, bool all) {
  const size_t count = releasable(index, all);
  std::lock_guard lock(side_mutex_);
  for (size_t i = 0; i < count; ++i) {
    released_.push_back(std::move(held_.front()));
    held_.erase(held_.begin());
  }
  oldest_held_ = held_.front().name.first;
  // A long retention must not use up descriptors, or pin the space of files that are archived.
  constexpr size_t kOpenSegments = 5;
  for (size_t i = 0; i + kOpenSegments < held_.size() && held_[i + 1].name.first <= index; ++i) {
    held_[i].file.reset();
  }
  return count > 0;
}

// The oldest first, and none behind one that cannot be removed, so that no gap is ever left; the
// directory is synced behind the last.
absl::Status Wal::remove_released(bool& more) {
  more = false;
  HeldSegment oldest;
  {
    std::lock_guard lock(side_mutex_);
    if (released_.empty()) return absl::OkStatus();
    const std::string oldest_path = path(released_.front().name.text());
    absl::Status error = files_.remove(oldest_path);
    const bool archived = base::errno_of(error) == ENOENT && released_.front().file == nullptr;
    if (!error.ok() && !archived) return error;
    oldest = std::move(released_.front());
    released_.pop_front();
    more = !released_.empty();
    oldest_ = (more ? released_.front().name.first : oldest_held_).value();
  }
  if (oldest.file != nullptr) base::close_in_steps(std::move(oldest.file));
  return more ? absl::OkStatus() : files_.sync_dir(options_.dir);
}

}  // namespace keelson::wal
