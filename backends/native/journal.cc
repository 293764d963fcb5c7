#include "backends/native/journal.h"

#include <cerrno>
#include <cstdlib>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/seconds.h"

namespace keelson::native {

namespace {
using base::IoError;

// Upper bounds of what frames add: per entry, and for a state or a snapshot record.
constexpr uint64_t kEntryOverhead = 96 + crypt::kEnvelopeBytes;
constexpr uint64_t kRecordOverhead = 512;
constexpr base::Duration kSlowSync = std::chrono::seconds(1);  // as in etcd
constexpr base::Duration kSpaceErrorInterval = std::chrono::seconds(10);
}  // namespace

Journal::Journal(std::unique_ptr<wal::Wal> files, const core::HardState& state,
                 const JournalParts& parts)
    : parts_(parts), files_(std::move(files)), state_(state) {}

// On a full disk the prepared segment is room still. A snapshot record behind it finds room as
// well.
bool Journal::has_room(size_t entries, uint64_t bytes) {
  if (failed_) return false;
  const uint64_t wanted = bytes + entries * kEntryOverhead + 2 * kRecordOverhead;
  IoError error = files_->reserve(wanted);
  if (error.code == ENOSPC) {
    sync_late();
    bool used = false;
    if (!require(files_->use_spare(wanted, used))) return false;
    if (used) error = files_->reserve(wanted);
  }
  if (error.ok()) return true;
  // A disk that fails never has room again, and somebody has to hear of it.
  if (error.code == EIO || error.code == EROFS) return require(error);
  if (const base::MonotonicTime now = parts_.system.clock.now(); now >= next_space_error_) {
    next_space_error_ = now + kSpaceErrorInterval;
    KEELSON_LOG(parts_.system.logger, kError, "no room for the write-ahead log",
                {"error", error.text()});
  }
  return false;
}

bool Journal::save(std::span<core::Entry> entries, const core::HardState& state, bool sync) {
  if (failed_) return false;
  state_ = state;
  behind_ = true;
  KEELSON_CHECK(entries.empty() || entries.back().term <= state.term,
                "no entry is of a future term");
  if (entries.empty() && !sync) return true;
  parts_.sealing.seal(entries);
  if (!write(entries)) return false;
  if (KEELSON_INJECTED(parts_.options.acknowledge_before_sync)) {
    unsynced_ = true;
    return true;
  }
  return !sync || this->sync();
}

void Journal::keep_commit(bool now) {
  if (!behind_ || failed_) return;
  const base::MonotonicTime time = parts_.system.clock.now();
  if (!now && time - kept_ < parts_.options.heartbeat) return;
  kept_ = time;
  if (files_->reserve(kRecordOverhead).ok()) (void)write({});
}

bool Journal::write(std::span<const core::Entry> entries) {
  behind_ = false;
  const uint64_t before = files_->bytes_written();
  const base::MonotonicTime started = parts_.system.clock.now();
  if (!require(files_->append(entries, state_))) return false;
  parts_.metrics.write_seconds.observe(base::seconds(parts_.system.clock.now() - started));
  parts_.metrics.written_bytes.add(static_cast<int64_t>(files_->bytes_written() - before));
  return true;
}

bool Journal::sync() {
  if (failed_) return false;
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

void Journal::sync_late() {
  if (unsynced_) sync();
}

bool Journal::note_checkpoint(const wal::SnapshotRecord& record) {
  // Without the record the next start reads more of the log than it needs to; nothing is lost.
  if (failed_) return true;
  if (!has_room(0, 0)) return failed_;
  // The state in the log may lag behind what is committed.
  if (!write({}) || !require(files_->append_snapshot(record)) || !sync()) return true;
  files_->release(record.index, parts_.sealing.gives_up_all());
  return true;
}

bool Journal::restart_behind(const wal::SnapshotRecord& record, const core::HardState& state) {
  KEELSON_CHECK(state.commit >= record.index, "an installed snapshot is committed");
  if (failed_) return false;
  state_ = state;
  behind_ = false;
  return require(files_->restart_behind(record, state)) && sync();
}

bool Journal::begin_segment() {
  sync_late();
  return has_room(0, 0) && require(files_->begin_segment());
}

uint64_t Journal::take_written() {
  const uint64_t written = files_->bytes_written();
  return written - std::exchange(taken_, written);
}

// A failed write or sync is final: the kernel may have dropped the pages and marked them clean, so
// a retry would report success for data that is gone.
bool Journal::require(const IoError& error) {
  if (error.ok()) return true;
  failed_ = true;
  const std::string text = "write-ahead log: " + error.text();
  KEELSON_LOG(parts_.system.logger, kFatal, "failed to save Raft hard state and entries",
              {"error", text});
  if (!parts_.options.fatal) std::_Exit(1);
  parts_.options.fatal(text);
  return false;
}

}  // namespace keelson::native
