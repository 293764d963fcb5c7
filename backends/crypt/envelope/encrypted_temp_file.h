// A file that only the process that writes it can read: for what has to lie on the disk for a
// moment, before it is known what of it is protected. Its key is nowhere but in memory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/base/file.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {

// Pieces of 64 KiB, each sealed by AES-GCM for its place in the file. One thread.
class PassingFile final : public base::File {
 public:
  // `file` is empty.
  explicit PassingFile(std::unique_ptr<base::File> file);
  ~PassingFile() override { wipe(piece_); }

  // Takes the bytes in their order only: REQUIRES offset == size().
  base::IoError write_at(uint64_t offset, std::string_view bytes) override;
  // What follows is read. REQUIRES: no more is written.
  base::IoError finish();
  base::IoError read_at(uint64_t offset, size_t size, std::string& out) override;
  base::IoError size(uint64_t& out) override;

  base::IoError sync_data() override { return file_->sync_data(); }
  base::IoError sync_all() override { return file_->sync_all(); }
  base::IoError truncate(uint64_t) override { return unable(); }
  base::IoError allocate(uint64_t) override { return unable(); }
  base::IoError lock_ofd() override { return file_->lock_ofd(); }
  base::IoError lock_flock() override { return file_->lock_flock(); }

 private:
  static base::IoError unable();
  base::IoError flush();
  base::IoError load(uint64_t piece);

  const std::unique_ptr<base::File> file_;
  const Secret key_;
  uint64_t size_ = 0;
  std::string piece_;             // being filled, then the one that was read last
  uint64_t loaded_ = UINT64_MAX;  // its number, once it is read
};

}  // namespace keelson::crypt
