#include "backends/native/replication/received_snapshot.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "backends/native/replication/members_snapshot.h"
#include "backends/native/startup/voter_check.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "backends/storage/crypt/envelope/encrypted_temp_file.h"

namespace keelson::native {

namespace {

// Adapts a reader so that write_checkpoint() can copy it.
class ReaderSource final : public backends::CheckpointSource {
 public:
  explicit ReaderSource(backends::CheckpointReader& reader) : reader_(reader) {}
  Index index() const override { return reader_.index(); }
  Term term() const override { return reader_.term(); }
  Revision revision() const override { return 0; }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    reader_.rows(bucket, visit);
  }
  void key_rows_after(Revision, const backends::RowVisitor& visit) const override {
    reader_.rows(backends::Bucket::kKey, visit);
  }
  Revision compacted() const override { return -1; }

 private:
  backends::CheckpointReader& reader_;
};
}  // namespace

ReceivedSnapshot::ReceivedSnapshot(const ReceivingParts& parts, core::Message message,
                                   std::function<void(core::Message)> on_stored)
    : parts_(parts),
      metrics_(parts.system.metrics),
      started_(parts.system.clock.now()),
      message_(std::move(message)),
      on_stored_(std::move(on_stored)),
      keys_(parts.encryption.keys()) {
  record_result(begin());
}

ReceivedSnapshot::~ReceivedSnapshot() {
  if (file_ == nullptr) return;
  file_.reset();
  remove_temp_file(path());
}

// After a crash, startup removes files with these names.
std::string ReceivedSnapshot::path() const {
  // The leader's snapshot may arrive beside a repair's, at the same index.
  const char* name = message_.context == node::kRepairContext ? "/tmp.repair." : "/tmp.";
  return parts_.directory.snapshots() + name + base::hex16(message_.snapshot->index.value());
}

std::string ReceivedSnapshot::encrypted_path() const {
  return path() + ".sealed";
}

absl::Status ReceivedSnapshot::begin() {
  KEELSON_ASSIGN_OR_RETURN(file_, parts_.system.files.open(path(), base::OpenMode::kCreate, 0600));
  if (keys_->encrypts()) file_ = std::make_unique<crypt::EncryptedTempFile>(std::move(file_));
  paced_ = std::make_unique<PacedFile>(*file_, kSyncEvery, room_to_leave());
  return absl::OkStatus();
}

RoomToLeave ReceivedSnapshot::room_to_leave() const {
  return {parts_.system.files, parts_.directory.snapshots(), kRoomToLeave};
}

bool ReceivedSnapshot::write(std::string_view chunk) {
  if (status_.ok()) record_result(paced_->write_at(size_, chunk));
  const uint64_t head = CheckpointFile::kHeadBytes - std::min(size_, CheckpointFile::kHeadBytes);
  if (chunk.size() > head) sum_ = base::crc32c(sum_, chunk.substr(head));
  size_ += chunk.size();
  return status_.ok();
}

void ReceivedSnapshot::record_result(const absl::Status& error) {
  if (base::errno_of(error) == ENOSPC) parts_.on_disk_full();
  if (!error.ok()) fail(error);
}

// The cause is logged here because the sender may only learn that the transfer failed.
void ReceivedSnapshot::fail(absl::Status status) {
  status_ = std::move(status);
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to save a received snapshot",
              {"index", message_.snapshot->index.value()}, {"error", base::error_text(status_)});
}

void ReceivedSnapshot::finish(base::Done<absl::Status> done) {
  if (!status_.ok()) return std::move(done)(status_);
  if (absl::Status status = store(); !status.ok()) {
    fail(std::move(status));
  } else {
    KEELSON_LOG(parts_.system.logger, kInfo, "received a snapshot",
                {"index", message_.snapshot->index.value()}, {"bytes", size_});
    metrics_.snapshot_save_seconds.observe(base::seconds(parts_.system.clock.now() - started_));
    on_stored_(std::move(message_));
  }
  std::move(done)(status_);
}

absl::Status ReceivedSnapshot::store() {
  base::FileSystem& files = parts_.system.files;
  const bool encrypts = keys_->encrypts();
  absl::Status status = prepare_file();
  if (status.ok()) {
    const std::string target = parts_.directory.received(message_.snapshot->index);
    status = files.rename(encrypts ? encrypted_path() : path(), target);
  }
  if (status.ok()) status = files.sync_dir(parts_.directory.snapshots());
  file_.reset();
  if (encrypts || !status.ok()) remove_temp_file(path());
  if (encrypts && !status.ok()) remove_temp_file(encrypted_path());
  return status;
}

// Leaves a validated, synced database file under its temporary name.
absl::Status ReceivedSnapshot::prepare_file() {
  const bool encrypts = keys_->encrypts();
  KEELSON_RETURN_IF_ERROR(encrypts ? static_cast<crypt::EncryptedTempFile&>(*file_).finish()
                                   : sync(*file_));
  KEELSON_ASSIGN_OR_RETURN(const auto plain, CheckpointFile::open(std::move(file_)));
  KEELSON_RETURN_IF_ERROR(validate(*plain));
  KEELSON_RETURN_IF_ERROR(encrypts ? write_encrypted(*plain) : plain->keep_sum(sum_, size_));
  KEELSON_RETURN_IF_ERROR(
      maybe_write_snap_file(parts_.system.files, parts_.directory.snapshots(), *plain));
  // Re-encryption does not see this file, which would bring back plaintext, a retired seed or an
  // erased key. The leader sends another snapshot.
  const std::shared_ptr<const crypt::Keys> now = parts_.encryption.keys();
  if (!now->same_rules(*keys_) ||
      now->portable_keyring().seeds != keys_->portable_keyring().seeds) {
    return absl::AbortedError("the encryption keys changed during the transfer");
  }
  return absl::OkStatus();
}

absl::Status ReceivedSnapshot::validate(CheckpointFile& checkpoint) const {
  // An older file would lose entries; a newer one would apply some twice.
  if (checkpoint.index() != message_.snapshot->index) {
    return absl::InvalidArgumentError(
        "the database file is at index " + std::to_string(checkpoint.index().value()) +
        ", but the snapshot is at index " + std::to_string(message_.snapshot->index.value()));
  }
  // Rejecting the snapshot here leaves this member's data unchanged.
  return reconcile_voters(message_.snapshot->members, checkpoint, parts_.system.logger);
}

absl::Status ReceivedSnapshot::write_encrypted(CheckpointFile& plain) const {
  KEELSON_ASSIGN_OR_RETURN(
      const std::unique_ptr<base::File> file,
      parts_.system.files.open(encrypted_path(), base::OpenMode::kCreate, 0600));
  // So the disk needs room for one copy, not for two.
  plain.pages().consume(backends::bucket_name(backends::Bucket::kKey));
  const ReaderSource rows(plain);
  uint64_t size = 0;
  PacedFile paced(*file, kSyncEvery, room_to_leave());
  absl::Status error = write_checkpoint(crypt::EncryptingSource(rows, keys_), paced, size);
  if (error.ok()) error = sync(*file);
  if (base::errno_of(error) == ENOSPC) parts_.on_disk_full();
  return error.ok() ? plain.failure() : error;
}

absl::Status ReceivedSnapshot::sync(base::File& file) const {
  const base::MonotonicTime started = parts_.system.clock.now();
  absl::Status error = file.sync_all();
  metrics_.snapshot_sync_seconds.observe(base::seconds(parts_.system.clock.now() - started));
  return error;
}

void ReceivedSnapshot::remove_temp_file(const std::string& temp_path) const {
  const absl::Status error = parts_.system.files.remove(temp_path);
  if (error.ok() || base::errno_of(error) == ENOENT) return;
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to remove a temporary file",
              {"error", base::error_text(error)});
}

}  // namespace keelson::native
