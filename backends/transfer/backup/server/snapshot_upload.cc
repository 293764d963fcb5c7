#include "backends/transfer/backup/server/snapshot_upload.h"

#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/transfer/backup/format/snapshot_download.h"

namespace keelson::backup {

absl::Status SnapshotUpload::send(const std::string& path, const backends::CheckpointSource& rows,
                                  backends::InterruptCheck interrupted) {
  path_ = path;
  interrupted_.emplace(interrupted);
  const absl::Status generated = native::give_checkpoint(rows, *this);
  interrupted_.reset();
  base::Lock lock(mutex_);
  status_.Update(generated);
  chunks_.emplace_back();
  changed_.notify_all();
  return status_;
}

absl::StatusOr<Manifest> SnapshotUpload::finish() {
  thread_.reset();
  base::Lock lock(mutex_);
  KEELSON_RETURN_IF_ERROR(status_);
  return manifest_;
}

void SnapshotUpload::fail(const absl::Status& status) {
  base::Lock lock(mutex_);
  status_.Update(status);
  changed_.notify_all();
}

bool SnapshotUpload::wanted() {
  const absl::Status interrupted = (*interrupted_)();
  base::Lock lock(mutex_);
  status_.Update(interrupted);
  return status_.ok();
}

void SnapshotUpload::begin(uint64_t size) {
  thread_ = runtime_.threads.start("backup-upload", [this, size] { fail(upload(size)); });
}

bool SnapshotUpload::take(std::string_view bytes) {
  constexpr size_t kMaxQueuedBytes = size_t{4} << 20;
  constexpr base::Duration kPollInterval = std::chrono::milliseconds(100);
  const base::MonotonicTime deadline = runtime_.clock.now() + std::chrono::minutes(5);
  const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return queued_bytes_ < kMaxQueuedBytes || !status_.ok();
  };
  std::string chunk(bytes);
  while (!chunk.empty() && wanted()) {
    base::Lock lock(mutex_);
    if (lock.wait_for(changed_, kPollInterval, ready)) {
      queued_bytes_ += chunk.size();
      chunks_.push_back(std::exchange(chunk, {}));
      changed_.notify_all();
    } else if (runtime_.clock.now() > deadline) {
      status_ = absl::DeadlineExceededError(path_ + ": the upload has stalled for 5 minutes");
    }
  }
  return chunk.empty();
}

absl::StatusOr<std::string> SnapshotUpload::next_chunk() {
  base::Lock lock(mutex_);
  while (chunks_.empty() && status_.ok()) lock.wait(changed_);
  KEELSON_RETURN_IF_ERROR(status_);
  std::string chunk = std::move(chunks_.front());
  chunks_.pop_front();
  queued_bytes_ -= chunk.size();
  changed_.notify_all();
  return chunk;
}

absl::Status SnapshotUpload::upload(uint64_t size) {
  constexpr uint64_t kTrailerBytes = 32;
  manifest_.size = size + kTrailerBytes;
  KEELSON_ASSIGN_OR_RETURN(const auto object, objects_.upload(path_, manifest_.size));
  const std::unique_ptr<base::Sha256> database = runtime_.digests.sha256();
  const std::unique_ptr<base::Sha256> file = runtime_.digests.sha256();
  for (bool last = false; !last;) {
    KEELSON_ASSIGN_OR_RETURN(std::string chunk, next_chunk());
    last = chunk.empty();
    database->update(chunk);
    if (last) chunk.assign(database->finish().data(), kTrailerBytes);
    file->update(chunk);
    KEELSON_RETURN_IF_ERROR(object->append(chunk));
  }
  manifest_.sha256 = hex_digest(*file);
  return object->commit();
}

}  // namespace keelson::backup
