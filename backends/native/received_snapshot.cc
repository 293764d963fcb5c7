#include "backends/native/received_snapshot.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/crypt/envelope/encrypted_rows.h"
#include "backends/crypt/envelope/encrypted_temp_file.h"
#include "backends/native/members_snapshot.h"
#include "backends/native/voter_check.h"

namespace keelson::native {

namespace {
using base::IoError;

// What a file holds, as something that a file is written of.
class Rows final : public backends::CheckpointSource {
 public:
  explicit Rows(backends::CheckpointReader& reader) : reader_(reader) {}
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
                                   std::function<void(core::Message)> arrived)
    : parts_(parts),
      message_(std::move(message)),
      arrived_(std::move(arrived)),
      keys_(parts.sealing.keys()) {
  note(begin());
}

ReceivedSnapshot::~ReceivedSnapshot() {
  if (file_ == nullptr) return;
  file_.reset();
  (void)parts_.system.files.remove(path());
}

// Names that a start removes, should this process end before.
std::string ReceivedSnapshot::path() const {
  return parts_.directory.snapshots() + "/tmp." + base::hex16(message_.snapshot->index.value());
}

std::string ReceivedSnapshot::sealed_path() const {
  return path() + ".sealed";
}

IoError ReceivedSnapshot::begin() {
  IoError error = parts_.system.files.open(path(), base::OpenMode::kCreate, 0600, file_);
  if (!error.ok()) return error;
  if (keys_->protect()) file_ = std::make_unique<crypt::PassingFile>(std::move(file_));
  paced_ = std::make_unique<PacedFile>(*file_, kSyncEvery, room_to_leave());
  return {};
}

RoomToLeave ReceivedSnapshot::room_to_leave() const {
  return {parts_.system.files, parts_.directory.snapshots(), kRoomToLeave};
}

bool ReceivedSnapshot::write(std::string_view piece) {
  if (error_.ok()) note(paced_->write_at(size_, piece));
  const uint64_t head = CheckpointFile::kHeadBytes - std::min(size_, CheckpointFile::kHeadBytes);
  if (piece.size() > head) sum_ = base::crc32c(sum_, piece.substr(head));
  size_ += piece.size();
  return error_.ok();
}

// The sender hears no more than that it was refused.
void ReceivedSnapshot::note(IoError error) {
  error_ = std::move(error);
  if (error_.code == ENOSPC) parts_.on_disk_full();
  if (!error_.ok()) warn(error_.text());
}

void ReceivedSnapshot::warn(const std::string& why) const {
  KEELSON_LOG(parts_.system.logger, kWarn, "cannot keep a snapshot",
              {"index", message_.snapshot->index.value()}, {"error", why});
}

void ReceivedSnapshot::finish(base::Done<std::string> done) {
  const Index index = message_.snapshot->index;
  std::string wrong = error_.ok() ? keep() : error_.text();
  if (wrong.empty()) {
    KEELSON_LOG(parts_.system.logger, kInfo, "received a snapshot", {"index", index.value()},
                {"bytes", size_});
    arrived_(std::move(message_));
  } else if (error_.ok()) {
    warn(wrong);
  }
  std::move(done)(std::move(wrong));
}

std::string ReceivedSnapshot::keep() {
  base::FileSystem& files = parts_.system.files;
  const bool seals = keys_->protect();
  IoError error = seals ? static_cast<crypt::PassingFile&>(*file_).finish() : file_->sync_all();
  if (!error.ok()) return error.text();
  std::unique_ptr<CheckpointFile> plain;
  std::string wrong = check(std::move(file_), plain);
  if (wrong.empty()) wrong = seals ? seal(*plain) : plain->keep_sum(sum_, size_).text();
  if (wrong.empty()) {
    wrong = keep_for_older(files, parts_.directory.snapshots(), *plain).text();
  }
  plain.reset();
  // Re-encryption does not see this file, which would bring back plaintext, a retired seed or an
  // erased key. The leader sends another snapshot.
  const std::shared_ptr<const crypt::Keys> now = parts_.sealing.keys();
  const bool stale =
      !now->same_rules(*keys_) || now->portable_keyring().seeds != keys_->portable_keyring().seeds;
  if (wrong.empty() && stale) {
    wrong = "the encryption keys changed during the transfer";
    (void)files.remove(sealed_path());
  }
  if (wrong.empty()) {
    const Index index = message_.snapshot->index;
    error = files.rename(seals ? sealed_path() : path(), parts_.directory.received(index));
    if (error.ok()) error = files.sync_dir(parts_.directory.snapshots());
    wrong = error.text();
  }
  if (seals || !wrong.empty()) (void)files.remove(path());
  return wrong;
}

// Were the file older, entries would be lost; were it newer, some would be applied twice.
std::string ReceivedSnapshot::check(std::unique_ptr<base::File> came,
                                    std::unique_ptr<CheckpointFile>& out) const {
  std::string wrong = CheckpointFile::open(std::move(came), out);
  if (!wrong.empty()) return wrong;
  if (out->index() != message_.snapshot->index) {
    return "its file has the state of entry " + std::to_string(out->index().value());
  }
  // Refused here, the snapshot leaves this member's directory as it is.
  return base::error_text(reconcile_voters(message_.snapshot->members, *out, parts_.system.logger));
}

std::string ReceivedSnapshot::seal(CheckpointFile& plain) const {
  std::unique_ptr<base::File> sealed;
  IoError error = parts_.system.files.open(sealed_path(), base::OpenMode::kCreate, 0600, sealed);
  if (!error.ok()) return error.text();
  const Rows rows(plain);
  uint64_t size = 0;
  PacedFile paced(*sealed, kSyncEvery, room_to_leave());
  error = write_checkpoint(crypt::SealingSource(rows, keys_), paced, size);
  if (error.ok()) error = sealed->sync_all();
  if (error.code == ENOSPC) parts_.on_disk_full();
  std::string wrong = error.ok() ? plain.damage() : error.text();
  if (!wrong.empty()) (void)parts_.system.files.remove(sealed_path());
  return wrong;
}

}  // namespace keelson::native
