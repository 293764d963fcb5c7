// A temporary file that only the writing process can read, because its key exists only in memory.
// It holds data that must go to disk before it is known which values need encryption.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/file.h"
#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {

// Stored in chunks of 64 KiB, each encrypted with AES-GCM and bound to its index. Not thread-safe.
class EncryptedTempFile final : public base::File {
 public:
  // REQUIRES: `file` is empty.
  explicit EncryptedTempFile(std::unique_ptr<base::File> file);
  ~EncryptedTempFile() override { wipe(chunk_); }

  // Appends. REQUIRES: offset == size().
  absl::Status write_at(uint64_t offset, std::string_view bytes) override;
  // Writes the last chunk. Call it after the last write and before the first read.
  absl::Status finish();
  absl::Status read_at(uint64_t offset, size_t size, std::string& out) override;
  absl::StatusOr<uint64_t> size() override { return size_; }
  // A chunk that is covered by holes reads as zeros. REQUIRES: after finish(); no byte twice.
  void punch_hole(uint64_t offset, uint64_t size) override;

  absl::Status sync_data() override { return file_->sync_data(); }
  absl::Status sync_all() override { return file_->sync_all(); }
  absl::Status truncate(uint64_t) override { return unsupported(); }
  absl::Status allocate(uint64_t) override { return unsupported(); }
  absl::StatusOr<uint64_t> names() override { return file_->names(); }
  absl::Status lock(base::LockKind kind) override { return file_->lock(kind); }

 private:
  static absl::Status unsupported();
  absl::Status flush();
  absl::Status load(uint64_t index);

  const std::unique_ptr<base::File> file_;
  const Secret key_;
  uint64_t size_ = 0;
  std::vector<uint32_t> hole_bytes_;  // by chunk
  std::string chunk_;                 // the chunk being written, or the one last read
  uint64_t loaded_ = UINT64_MAX;      // the index of the chunk last read
};

}  // namespace keelson::crypt
