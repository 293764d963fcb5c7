#include "backends/native/entries/wal_storage.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/seconds.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
using base::IoError;

// Upper bounds of what frames add: per entry, and for a state or a snapshot record.
constexpr uint64_t kEntryOverhead = 96 + crypt::kEnvelopeBytes;
constexpr uint64_t kRecordOverhead = 512;
constexpr base::Duration kSlowSync = std::chrono::seconds(1);  // as in etcd
constexpr base::Duration kSpaceErrorInterval = std::chrono::seconds(10);
}  // namespace

WalStorage::WalStorage(std::unique_ptr<wal::Wal> files, const core::HardState& state,
                       Index recorded, const WalStorageParts& parts)
    : parts_(parts), files_(std::move(files)), state_(state), checkpoint_(recorded) {}

// On a full disk, the preallocated segment still has space. The reservation covers a snapshot
// record too.
bool WalStorage::has_space(size_t entries, uint64_t bytes) {
  if (failed()) return false;
  const uint64_t wanted = bytes + entries * kEntryOverhead + 2 * kRecordOverhead;
  IoError error = files_->reserve(wanted);
  if (error.code == ENOSPC) {
    sync_late();
    bool used = false;
    if (!require(files_->use_spare(wanted, used))) return false;
    if (used) error = files_->reserve(wanted);
  }
  if (error.ok()) return true;
  // Unlike a full disk, these errors do not go away.
  if (error.code == EIO || error.code == EROFS) return require(error);
  if (const base::MonotonicTime now = parts_.system.clock.now(); now >= next_space_error_) {
    next_space_error_ = now + kSpaceErrorInterval;
    KEELSON_LOG(parts_.system.logger, kError,
                "failed to reserve disk space for the write-ahead log", {"error", error.text()});
  }
  return false;
}

bool WalStorage::save(std::span<core::Entry> entries, const core::HardState& state, bool sync) {
  if (failed()) return false;
  state_ = state;
  state_dirty_ = true;
  KEELSON_CHECK(entries.empty() || entries.back().term <= state.term,
                "no entry is of a future term");
  if (entries.empty() && !sync) return true;
  parts_.encryption.encrypt(entries);
  if (!write(entries)) return false;
  if (KEELSON_INJECTED(parts_.options.acknowledge_before_sync)) {
    unsynced_ = true;
    return true;
  }
  return !sync || this->sync();
}

void WalStorage::flush_hard_state(bool now) {
  if (!state_dirty_ || failed()) return;
  const base::MonotonicTime time = parts_.system.clock.now();
  if (!now && time - state_flushed_at_ < parts_.options.heartbeat) return;
  state_flushed_at_ = time;
  if (files_->reserve(kRecordOverhead).ok()) (void)write({});
}

bool WalStorage::write(std::span<const core::Entry> entries) {
  state_dirty_ = false;
  const uint64_t before = files_->bytes_written();
  const base::MonotonicTime started = parts_.system.clock.now();
  if (!require(files_->append(entries, state_))) return false;
  parts_.metrics.write_seconds.observe(base::seconds(parts_.system.clock.now() - started));
  parts_.metrics.written_bytes.add(static_cast<int64_t>(files_->bytes_written() - before));
  return true;
}

bool WalStorage::sync() {
  if (failed()) return false;
  unsynced_ = false;
  const base::MonotonicTime started = parts_.system.clock.now();
  if (!require(files_->sync())) return false;
  const base::Duration took = parts_.system.clock.now() - started;
  parts_.metrics.sync_seconds.observe(base::seconds(took));
  if (took > kSlowSync) [[unlikely]] {
    KEELSON_LOG(parts_.system.logger, kWarn, "slow fdatasync", {"took", took},
                {"expected-duration", kSlowSync});
  }
  return true;
}

void WalStorage::sync_late() {
  if (unsynced_) sync();
}

bool WalStorage::record_checkpoint(const wal::SnapshotRecord& record) {
  // Without the record the next start reads more of the log than it needs to; nothing is lost.
  if (failed()) return true;
  if (!has_space(0, 0)) return failed();
  // The state in the log may lag behind what is committed, also since before a restart.
  state_.commit = std::max(state_.commit, record.index);
  if (!write({}) || !require(files_->append_snapshot(record)) || !sync()) return true;
  checkpoint_ = record.index;
  release();
  return true;
}

// Space returns without waiting for the next checkpoint, which may need that space. Most calls do
// not reach Wal::release(), whose lock is held while a segment is removed.
bool WalStorage::retain_from(std::optional<Index> first) {
  if (std::exchange(retained_from_, first) == first || failed()) return false;
  const Index index = std::min(checkpoint_, first.value_or(checkpoint_));
  return files_->releasable_bytes(index, parts_.encryption.reencrypting()) > 0 && release();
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

bool WalStorage::release() {
  return files_->release(std::min(checkpoint_, retained_from_.value_or(checkpoint_)),
                         parts_.encryption.reencrypting());
}

absl::Status WalStorage::restart_after(const wal::SnapshotRecord& record,
                                       const core::HardState& state) {
  if (failed()) return failure_;
  state_ = state;
  state_dirty_ = false;
  if (require(files_->restart_behind(record, state))) sync();
  return failure_;
}

bool WalStorage::begin_segment() {
  sync_late();
  return has_space(0, 0) && require(files_->begin_segment());
}

uint64_t WalStorage::take_written() {
  const uint64_t written = files_->bytes_written();
  return written - std::exchange(taken_, written);
}

// A failed write or sync is final: the kernel may have dropped the pages and marked them clean, so
// a retry would report success for data that is gone.
bool WalStorage::require(const IoError& error) {
  if (error.ok()) return true;
  failure_ = base::with_context("write-ahead log", error.status());
  const std::string text = base::error_text(failure_);
  KEELSON_LOG(parts_.system.logger, kFatal, "failed to save Raft hard state and entries",
              {"error", text});
  if (!parts_.options.fatal) std::_Exit(1);
  parts_.options.fatal(text);
  return false;
}

}  // namespace keelson::native
