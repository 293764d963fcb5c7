// Receives a snapshot (a database file) from the leader and stores it on disk.
//
// The snapshot arrives as plaintext. With encryption at rest it is spooled under an ephemeral key,
// and then rewritten with this member's keys.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/paced_file.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/log_metrics.h"
#include "backends/native/startup/directory.h"
#include "raft/node/network.h"

namespace keelson::native {

struct ReceivingParts {
  const NativeParts& system;
  const Directory& directory;
  const LogEncryption& encryption;
  std::function<void()> on_disk_full;  // a snapshot did not fit; called on the receiving thread
};

// One thread at a time.
class ReceivedSnapshot final : public node::IncomingSnapshot {
 public:
  // `on_stored` gets the message once the file is durable as Directory::received().
  ReceivedSnapshot(const ReceivingParts& parts, core::Message message,
                   std::function<void(core::Message)> on_stored);
  ~ReceivedSnapshot() override;

  bool write(std::string_view chunk) override;
  void finish(base::Done<absl::Status> done) override;

 private:
  absl::Status begin();
  void record_result(const absl::Status& error);
  void fail(absl::Status status);
  absl::Status store();
  absl::Status prepare_file();
  absl::Status validate(CheckpointFile& checkpoint) const;
  absl::Status write_encrypted(CheckpointFile& plain) const;
  absl::Status sync(base::File& file) const;
  void remove_temp_file(const std::string& temp_path) const;
  RoomToLeave room_to_leave() const;
  std::string path() const;            // the file as received
  std::string encrypted_path() const;  // the rewritten file

  const ReceivingParts parts_;
  const LogMetrics metrics_;
  const base::MonotonicTime started_;
  core::Message message_;
  const std::function<void(core::Message)> on_stored_;
  const std::shared_ptr<const crypt::Keys> keys_;
  std::unique_ptr<base::File> file_;
  std::unique_ptr<PacedFile> paced_;  // writes to file_
  uint64_t size_ = 0;
  uint32_t sum_ = 0;  // for CheckpointFile::keep_sum()
  absl::Status status_;
};

}  // namespace keelson::native
