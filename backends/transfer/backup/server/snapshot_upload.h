// Uploads a state as an etcd snapshot with its SHA-256 trailer, in bounded memory.
//
// The destination is called by a thread of its own, `backup-upload`. A call that hangs, as on a
// hard NFS mount, then does not keep the state pinned, which would stop compaction.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "api/base/mutex.h"
#include "api/base/runtime.h"
#include "backends/contract/checkpoint_taker.h"
#include "backends/contract/state_reader.h"
#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {

// Used once, by one thread: send() while the state is pinned, and finish() afterwards.
class SnapshotUpload final : private backends::CheckpointTaker {
 public:
  SnapshotUpload(objects::ObjectStore& objects, const base::Runtime& runtime)
      : objects_(objects), runtime_(runtime) {}
  // Abandons an unfinished upload, and waits for the destination.
  ~SnapshotUpload() override { fail(absl::CancelledError()); }

  // Returns once all of `rows` is queued. Fails if the destination does, if it takes nothing for
  // five minutes, or if `interrupted` says so.
  absl::Status send(const std::string& path, const backends::CheckpointSource& rows,
                    backends::InterruptCheck interrupted);
  // Waits for the commit. Returns the size and the digest. REQUIRES: send() succeeded.
  absl::StatusOr<Manifest> finish();

 private:
  bool wanted() override;
  void begin(uint64_t size) override;
  bool take(std::string_view bytes) override;

  void fail(const absl::Status& status);
  absl::Status upload(uint64_t size);
  absl::StatusOr<std::string> next_chunk();

  objects::ObjectStore& objects_;
  const base::Runtime runtime_;
  std::string path_;
  std::optional<backends::InterruptCheck> interrupted_;  // during send()
  Manifest manifest_;                                    // written by the thread

  base::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::string> chunks_ ABSL_GUARDED_BY(mutex_);  // an empty one ends the snapshot
  size_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<base::Thread> thread_;  // last, so that it is joined first
};

}  // namespace keelson::backup
