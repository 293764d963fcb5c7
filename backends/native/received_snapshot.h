// A database file that another member sends, on its way to this one's disk.
//
// It comes plain. Where something has to be sealed the file is written a second time, and what came
// lies there only for so long, in a form that nobody else can read.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "backends/native/checkpoint_file.h"
#include "backends/native/directory.h"
#include "backends/native/paced_file.h"
#include "backends/native/sealing.h"
#include "raft/node/network.h"

namespace keelson::native {

struct ReceivingParts {
  const NativeParts& system;
  const Directory& directory;
  const Sealing& sealing;
  std::function<void()> on_disk_full;  // a snapshot did not fit; called on the receiving thread
};

// One thread at a time.
class ReceivedSnapshot final : public node::SnapshotIntake {
 public:
  // `arrived` gets the message once the file is durable as Directory::received().
  ReceivedSnapshot(const ReceivingParts& parts, core::Message message,
                   std::function<void(core::Message)> arrived);
  ~ReceivedSnapshot() override;

  bool write(std::string_view piece) override;
  void finish(base::Done<std::string> done) override;

 private:
  base::IoError begin();
  void note(base::IoError error);
  void warn(const std::string& why) const;
  std::string keep();
  std::string check(std::unique_ptr<base::File> came, std::unique_ptr<CheckpointFile>& out) const;
  std::string seal(CheckpointFile& plain) const;
  RoomToLeave room_to_leave() const;
  std::string path() const;         // of what comes
  std::string sealed_path() const;  // of what is made of it

  const ReceivingParts parts_;
  core::Message message_;
  const std::function<void(core::Message)> arrived_;
  const std::shared_ptr<const crypt::Keys> keys_;
  std::unique_ptr<base::File> file_;
  std::unique_ptr<PacedFile> paced_;  // writes to file_
  uint64_t size_ = 0;
  uint32_t sum_ = 0;  // for CheckpointFile::keep_sum()
  base::IoError error_;
};

}  // namespace keelson::native
