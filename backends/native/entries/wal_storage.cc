#include "backends/native/entries/wal_storage.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "absl/strings/cord.h"
#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/seconds.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {

// Upper bounds of what frames add: per entry, and for a state or a snapshot record.
constexpr uint64_t kEntryOverhead = 96 + crypt::kEnvelopeBytes;
constexpr uint64_t kRecordOverhead = 512;
// Entries are encrypted and framed in pieces of about this size, which bounds the buffers.
constexpr uint64_t kWriteBytes = uint64_t{1} << 20;
constexpr base::Duration kSlowSync = std::chrono::seconds(1);  // as in etcd
constexpr base::Duration kSpaceErrorInterval = std::chrono::seconds(10);
constexpr char kFullDiskPayload[] = "keelson/wal-is-full";
}  // namespace

WalStorage::WalStorage(std::unique_ptr<wal::Wal> files, const core::HardState& state,
                       Index recorded, const WalStorageParts& parts)
    : parts_(parts), files_(std::move(files)), state_(state), checkpoint_(recorded) {}

bool WalStorage::is_full(const absl::Status& status) {
  return !status.ok() && status.GetPayload(kFullDiskPayload).has_value();
}

int64_t WalStorage::space_for(size_t entries, uint64_t bytes) {
  return static_cast<int64_t>(bytes + entries * kEntryOverhead);
}

int64_t WalStorage::room() const {
  return static_cast<int64_t>(files_->room()) - static_cast<int64_t>(2 * kRecordOverhead);
}

// On a full disk, the preallocated segment still has space. The reservation covers a snapshot
// record too.
absl::Status WalStorage::make_room(uint64_t bytes) {
  if (failed()) return failure_;
  const uint64_t wanted = bytes + 2 * kRecordOverhead;
  absl::Status error = files_->reserve(wanted);
  if (base::errno_of(error) == ENOSPC) {
    bool used = false;
    KEELSON_RETURN_IF_ERROR(require(files_->use_spare(wanted, used)));
    if (used) error = files_->reserve(wanted);
  }
  if (error.ok()) return absl::OkStatus();
  // Unlike a full disk, these errors do not go away.
  const int number = base::errno_of(error);
  if (number == EIO || number == EROFS) return require(error);
  if (const base::MonotonicTime now = parts_.system.clock.now(); now >= next_space_error_) {
    next_space_error_ = now + kSpaceErrorInterval;
    KEELSON_LOG(parts_.system.logger, kError,
                "failed to reserve disk space for the write-ahead log",
                {"error", base::error_text(error)});
  }
  error.SetPayload(kFullDiskPayload, absl::Cord());
  return error;
}

absl::Status WalStorage::write(std::span<core::Entry> entries, const core::HardState& state) {
  if (failed()) return failure_;
  KEELSON_CHECK(entries.empty() || entries.back().term <= state.term,
                "no entry is of a future term");
  const core::InjectedBug bug = parts_.options.injected_bug;
  // A trial election syncs in order to test the disk, which a clean file might not reach.
  if (entries.empty() && state == state_) return require(files_->repeat_state());
  if (KEELSON_INJECTED(bug == core::InjectedBug::kStateBeforeEntries)) {
    state_ = state;
    KEELSON_RETURN_IF_ERROR(append({}));
  }
  do {
    size_t count = 0;
    for (uint64_t bytes = 0; count < entries.size() && bytes < kWriteBytes; ++count)
      bytes += entries[count].data.size();
    if (KEELSON_INJECTED(bug == core::InjectedBug::kStateBetweenEntries) && count > 1) {
      count = 1;
      state_.commit = std::max(state_.commit, std::min(state.commit, entries.front().index));
    }
    if (count == entries.size()) state_ = state;
    parts_.encryption.encrypt(entries.first(count));
    KEELSON_RETURN_IF_ERROR(append(entries.first(count)));
    entries = entries.subspan(count);
  } while (!entries.empty());
  return absl::OkStatus();
}

absl::Status WalStorage::append(std::span<const core::Entry> entries) {
  const uint64_t before = files_->bytes_written();
  const base::MonotonicTime started = parts_.system.clock.now();
  KEELSON_RETURN_IF_ERROR(require(files_->append(entries, state_)));
  parts_.metrics.write_seconds.observe(base::seconds(parts_.system.clock.now() - started));
  parts_.metrics.written_bytes.add(static_cast<int64_t>(files_->bytes_written() - before));
  return absl::OkStatus();
}

absl::Status WalStorage::sync() {
  if (failed()) return failure_;
  const base::MonotonicTime started = parts_.system.clock.now();
  const absl::Status error = files_->sync();
  if (KEELSON_INJECTED(parts_.options.injected_bug == core::InjectedBug::kFailedSyncIgnored))
    return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(require(error));
  const base::Duration took = parts_.system.clock.now() - started;
  parts_.metrics.sync_seconds.observe(base::seconds(took));
  if (took > kSlowSync) [[unlikely]] {
    KEELSON_LOG(parts_.system.logger, kWarn, "slow fdatasync", {"took", took},
                {"expected-duration", kSlowSync},
                {"advice", "use a faster disk, or a dedicated one with --wal-dir"});
  }
  return absl::OkStatus();
}

absl::Status WalStorage::record_checkpoint(const wal::SnapshotRecord& record) {
  if (failed()) return failure_;
  const uint64_t kept = files_->kept_room();
  if (files_->room() < kept + kRecordOverhead) KEELSON_RETURN_IF_ERROR(make_room(kept));
  // The state in the log may lag behind what is committed, also since before a restart.
  state_.commit = std::max(state_.commit, record.index);
  KEELSON_RETURN_IF_ERROR(append({}));
  KEELSON_RETURN_IF_ERROR(require(files_->append_snapshot(record)));
  KEELSON_RETURN_IF_ERROR(sync());
  checkpoint_ = record.index;
  files_->release(needed_from(), parts_.encryption.reencrypting());
  return absl::OkStatus();
}

uint64_t WalStorage::retained_bytes(Index first) const {
  if (first >= checkpoint_) return 0;
  const bool all = parts_.encryption.reencrypting();
  return files_->releasable_bytes(checkpoint_, all) - files_->releasable_bytes(first, all);
}

bool WalStorage::free_space() {
  if (failed()) return false;
  files_->trim_tail();
  return release();
}

// Most calls do not reach Wal::release(), whose lock is held while a segment is removed.
bool WalStorage::release() {
  const bool all = parts_.encryption.reencrypting();
  return !failed() && files_->releasable_bytes(needed_from(), all) > 0 &&
         files_->release(needed_from(), all);
}

Index WalStorage::needed_from() const {
  return std::min(checkpoint_, Index(retained_from_));
}

absl::Status WalStorage::restart_after(const wal::SnapshotRecord& record,
                                       const core::HardState& state) {
  if (failed()) return failure_;
  state_ = state;
  KEELSON_RETURN_IF_ERROR(require(files_->restart_behind(record, state)));
  return sync();
}

absl::Status WalStorage::begin_segment() {
  KEELSON_RETURN_IF_ERROR(make_room(files_->kept_room()));
  return require(files_->begin_segment());
}

uint64_t WalStorage::take_written() {
  const uint64_t written = files_->bytes_written();
  return written - std::exchange(taken_, written);
}

// A failed write or sync is final: the kernel may have dropped the pages and marked them clean, so
// a retry would report success for data that is gone.
absl::Status WalStorage::require(const absl::Status& error) {
  if (error.ok()) return absl::OkStatus();
  failure_ = base::with_context("write-ahead log", error);
  const std::string text = base::error_text(failure_);
  KEELSON_LOG(parts_.system.logger, kFatal, "failed to save Raft hard state and entries",
              {"error", text}, {"advice", "check the free space and the kernel log, then restart"});
  if (!parts_.options.fatal) std::_Exit(1);
  parts_.options.fatal(text);
  failed_ = true;
  return failure_;
}

}  // namespace keelson::native
