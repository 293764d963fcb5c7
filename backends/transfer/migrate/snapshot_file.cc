#include "backends/transfer/migrate/snapshot_file.h"

#include <algorithm>
#include <cerrno>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/paced_file.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::migrate {

base::IoError digest_of(base::File& file, uint64_t size, base::Digests& digests, std::string& out) {
  constexpr uint64_t kChunk = uint64_t{1} << 20;
  const std::unique_ptr<base::Sha256> digest = digests.sha256();
  std::string chunk;
  for (uint64_t at = 0; at < size; at += chunk.size()) {
    base::IoError error = file.read_at(at, std::min(kChunk, size - at), chunk);
    if (error.ok() && chunk.empty())
      error = {EIO, "the file was truncated while it was being read"};
    if (!error.ok()) return error;
    digest->update(chunk);
  }
  const auto sum = digest->finish();
  out.assign(sum.data(), sum.size());
  return {};
}

namespace {

absl::Status check_trailer(const std::string& path, base::File& file, uint64_t size,
                           base::Digests& digests) {
  if (!has_trailer(size)) {
    return absl::FailedPreconditionError(
        path + " has no snapshot checksum; for a copied database file, pass --skip-hash-check");
  }
  std::string wanted, found;
  base::IoError error = file.read_at(size - kTrailer, kTrailer, wanted);
  if (error.ok()) error = digest_of(file, size - kTrailer, digests, found);
  if (!error.ok()) return error.status();
  if (wanted == found) return absl::OkStatus();
  return absl::DataLossError(path + " is corrupt: SHA-256 checksum mismatch");
}

}  // namespace

absl::StatusOr<OpenSnapshot> open_snapshot(const std::string& path, bool skip_hash_check,
                                           bool locked_by_caller, const Parts& parts) {
  if (!parts.files.exists(path)) return absl::NotFoundError(path + " does not exist");
  OpenSnapshot out;
  std::unique_ptr<base::File> file;
  uint64_t size = 0;
  base::IoError error = parts.files.open(path, base::OpenMode::kRead, 0, file);
  // A server holds its database file against this lock; other readers do not. Where files cannot
  // be locked, no server runs.
  if (error.ok()) error = parts.files.open(path, base::OpenMode::kRead, 0, out.lock);
  if (error.ok() && !locked_by_caller && out.lock->lock_shared().code == EWOULDBLOCK)
    return absl::FailedPreconditionError(path + " is in use by another process");
  if (error.ok()) error = file->size(size);
  if (!error.ok()) return error.status();
  if (!skip_hash_check) KEELSON_RETURN_IF_ERROR(check_trailer(path, *file, size, parts.digests));
  auto rows = native::CheckpointFile::open(std::move(file));
  KEELSON_RETURN_IF_ERROR(base::with_context(path, rows.status()));
  out.rows = *std::move(rows);
  // A copy of a running member's file has no SHA-256, and may be torn.
  if (!has_trailer(size))
    KEELSON_RETURN_IF_ERROR(base::with_context(path, out.rows->check_pages()));
  return out;
}

base::IoError write_database(const backends::CheckpointSource& rows,
                             const std::shared_ptr<const crypt::Keys>& keys, base::File& file,
                             uint64_t& size) {
  constexpr uint64_t kSyncBytes = uint64_t{64} << 20;
  native::PacedFile paced(file, kSyncBytes);
  if (!keys->encrypts()) return native::write_checkpoint(rows, paced, size);
  return native::write_checkpoint(crypt::EncryptingSource(rows, keys), paced, size);
}

}  // namespace keelson::migrate
