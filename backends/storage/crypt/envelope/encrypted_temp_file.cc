#include "backends/storage/crypt/envelope/encrypted_temp_file.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/ciphers.h"

namespace keelson::crypt {

namespace {

constexpr size_t kChunkBytes = size_t{64} << 10;
constexpr size_t kEncryptedChunkBytes = kChunkBytes + kGcmNonceBytes + kTagBytes;
}  // namespace

EncryptedTempFile::EncryptedTempFile(std::unique_ptr<base::File> file)
    : file_(std::move(file)), key_(Secret::random(32)) {}

absl::Status EncryptedTempFile::unsupported() {
  return base::io_error(ENOTSUP, "resize an encrypted temporary file");
}

absl::Status EncryptedTempFile::write_at(uint64_t offset, std::string_view bytes) {
  KEELSON_CHECK(offset == size_, "an encrypted temporary file is written sequentially");
  while (!bytes.empty()) {
    const size_t count = std::min(bytes.size(), kChunkBytes - chunk_.size());
    chunk_.append(bytes.substr(0, count));
    bytes.remove_prefix(count);
    size_ += count;
    if (chunk_.size() < kChunkBytes) continue;
    KEELSON_RETURN_IF_ERROR(flush());
  }
  return absl::OkStatus();
}

absl::Status EncryptedTempFile::flush() {
  const uint64_t index = (size_ - chunk_.size()) / kChunkBytes;
  std::string ciphertext;
  seal_gcm(key_.view(), base::be64(index), chunk_, ciphertext);
  wipe(chunk_);
  chunk_.clear();
  return file_->write_at(index * kEncryptedChunkBytes, ciphertext);
}

absl::Status EncryptedTempFile::finish() {
  return chunk_.empty() ? absl::OkStatus() : flush();
}

absl::Status EncryptedTempFile::load(uint64_t index) {
  if (index == loaded_) return absl::OkStatus();
  if (index < hole_bytes_.size() && hole_bytes_[index] == kChunkBytes) {
    chunk_.assign(kChunkBytes, '\0');
    loaded_ = index;
    return absl::OkStatus();
  }
  std::string ciphertext;
  KEELSON_RETURN_IF_ERROR(
      file_->read_at(index * kEncryptedChunkBytes, kEncryptedChunkBytes, ciphertext));
  loaded_ = UINT64_MAX;
  if (!open_gcm(key_.view(), base::be64(index), ciphertext, chunk_)) {
    return base::io_error(EIO, "an encrypted temporary file is corrupt");
  }
  loaded_ = index;
  return absl::OkStatus();
}

absl::Status EncryptedTempFile::read_at(uint64_t offset, size_t size, std::string& out) {
  out.clear();
  const uint64_t end = std::min(size_, offset + size);
  while (offset < end) {
    KEELSON_RETURN_IF_ERROR(load(offset / kChunkBytes));
    const size_t from = offset % kChunkBytes;
    const size_t count = std::min<uint64_t>(end - offset, kChunkBytes - from);
    out.append(chunk_, from, count);
    offset += count;
  }
  return absl::OkStatus();
}

void EncryptedTempFile::punch_hole(uint64_t offset, uint64_t size) {
  hole_bytes_.resize(size_ / kChunkBytes + 1);
  for (const uint64_t end = std::min(size_, offset + size); offset < end;) {
    const uint64_t index = offset / kChunkBytes;
    const uint64_t count = std::min(end, (index + 1) * kChunkBytes) - offset;
    offset += count;
    if ((hole_bytes_[index] += static_cast<uint32_t>(count)) != kChunkBytes) continue;
    // With the previous chunk, or the block that the two share would stay.
    const uint64_t first = index > 0 && hole_bytes_[index - 1] == kChunkBytes ? index - 1 : index;
    file_->punch_hole(first * kEncryptedChunkBytes, (index + 1 - first) * kEncryptedChunkBytes);
  }
}

}  // namespace keelson::crypt
