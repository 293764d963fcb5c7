#include "backends/crypt/envelope/encrypted_temp_file.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/crypt/envelope/ciphers.h"

namespace keelson::crypt {

namespace {
using base::IoError;

constexpr size_t kPiece = size_t{64} << 10;
constexpr size_t kSealedPiece = kPiece + kGcmNonce + kTag;

std::string chunk_context(uint64_t piece) {
  std::string out(8, '\0');
  base::store_be64(out.data(), piece);
  return out;
}
}  // namespace

PassingFile::PassingFile(std::unique_ptr<base::File> file)
    : file_(std::move(file)), key_(Secret::random(32)) {}

IoError PassingFile::unable() {
  return {ENOTSUP, "a file that is on its way"};
}

IoError PassingFile::write_at(uint64_t offset, std::string_view bytes) {
  KEELSON_CHECK(offset == size_, "a file on its way is written from its beginning to its end");
  while (!bytes.empty()) {
    const size_t count = std::min(bytes.size(), kPiece - piece_.size());
    piece_.append(bytes.substr(0, count));
    bytes.remove_prefix(count);
    size_ += count;
    if (piece_.size() < kPiece) continue;
    if (IoError error = flush(); !error.ok()) return error;
  }
  return {};
}

IoError PassingFile::flush() {
  const uint64_t piece = (size_ - piece_.size()) / kPiece;
  std::string sealed;
  seal_gcm(key_.view(), chunk_context(piece), piece_, sealed);
  wipe(piece_);
  piece_.clear();
  return file_->write_at(piece * kSealedPiece, sealed);
}

IoError PassingFile::finish() {
  return piece_.empty() ? IoError{} : flush();
}

IoError PassingFile::load(uint64_t piece) {
  if (piece == loaded_) return {};
  std::string sealed;
  if (IoError error = file_->read_at(piece * kSealedPiece, kSealedPiece, sealed); !error.ok()) {
    return error;
  }
  loaded_ = UINT64_MAX;
  if (!open_gcm(key_.view(), chunk_context(piece), sealed, piece_)) {
    return {EIO, "a file on its way has changed"};
  }
  loaded_ = piece;
  return {};
}

IoError PassingFile::read_at(uint64_t offset, size_t size, std::string& out) {
  out.clear();
  const uint64_t end = std::min(size_, offset + size);
  while (offset < end) {
    if (IoError error = load(offset / kPiece); !error.ok()) return error;
    const size_t from = offset % kPiece;
    const size_t count = std::min<uint64_t>(end - offset, kPiece - from);
    out.append(piece_, from, count);
    offset += count;
  }
  return {};
}

IoError PassingFile::size(uint64_t& out) {
  out = size_;
  return {};
}

}  // namespace keelson::crypt
