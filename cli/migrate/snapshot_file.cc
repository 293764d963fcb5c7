#include "cli/migrate/snapshot_file.h"

#include <algorithm>
#include <cerrno>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/paced_file.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::migrate {

absl::Status digest_of(base::File& file, uint64_t size, base::Digests& digests, std::string& out) {
  constexpr uint64_t kChunk = uint64_t{1} << 20;
  const std::unique_ptr<base::Sha256> digest = digests.sha256();
  std::string chunk;
  for (uint64_t at = 0; at < size; at += chunk.size()) {
    absl::Status error = file.read_at(at, std::min(kChunk, size - at), chunk);
    if (error.ok() && chunk.empty())
      error = base::io_error(EIO, "the file was truncated while it was being read");
    if (!error.ok()) return error;
    digest->update(chunk);
  }
  const auto sum = digest->finish();
  out.assign(sum.data(), sum.size());
  return absl::OkStatus();
}

namespace {

absl::Status check_trailer(const std::string& path, base::File& file, uint64_t size,
                           base::Digests& digests) {
  if (!has_trailer(size)) {
    return absl::FailedPreconditionError(
        path + " has no snapshot checksum; for a copied database file, pass --skip-hash-check");
  }
  std::string wanted, found;
  KEELSON_RETURN_IF_ERROR(file.read_at(size - kTrailer, kTrailer, wanted));
  KEELSON_RETURN_IF_ERROR(digest_of(file, size - kTrailer, digests, found));
  if (wanted == found) return absl::OkStatus();
  return absl::DataLossError(path + " is corrupt: SHA-256 checksum mismatch");
}

}  // namespace

absl::StatusOr<OpenSnapshot> open_snapshot(const std::string& path, bool skip_hash_check,
                                           bool locked_by_caller, const Parts& parts) {
  if (!parts.files.exists(path)) return absl::NotFoundError(path + " does not exist");
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           parts.files.open(path, base::OpenMode::kRead, 0));
  // A server holds its database file against this lock; other readers do not. Where files cannot
  // be locked, no server runs.
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> lock,
                           parts.files.open(path, base::OpenMode::kRead, 0));
  if (!locked_by_caller && base::errno_of(lock->lock(base::LockKind::kSharedFlock)) == EWOULDBLOCK)
    return absl::FailedPreconditionError(path + " is in use by another process");
  KEELSON_ASSIGN_OR_RETURN(OpenSnapshot out,
                           check_snapshot(std::move(file), path, skip_hash_check, parts));
  out.lock = std::move(lock);
  return out;
}

absl::StatusOr<OpenSnapshot> check_snapshot(std::unique_ptr<base::File> file,
                                            const std::string& path, bool skip_hash_check,
                                            const Parts& parts) {
  OpenSnapshot out;
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  if (!skip_hash_check) KEELSON_RETURN_IF_ERROR(check_trailer(path, *file, size, parts.digests));
  auto rows = native::CheckpointFile::open(std::move(file));
  KEELSON_RETURN_IF_ERROR(base::with_context(path, rows.status()));
  out.rows = *std::move(rows);
  // A copy of a running member's file has no SHA-256, and may be torn.
  if (!has_trailer(size))
    KEELSON_RETURN_IF_ERROR(base::with_context(path, out.rows->check_pages()));
  return out;
}

absl::Status write_database(const backends::CheckpointSource& rows,
                            const std::shared_ptr<const crypt::Keys>& keys, base::File& file,
                            uint64_t& size) {
  constexpr uint64_t kSyncBytes = uint64_t{64} << 20;
  native::PacedFile paced(file, kSyncBytes);
  if (!keys->encrypts()) return native::write_checkpoint(rows, paced, size);
  return native::write_checkpoint(crypt::EncryptingSource(rows, keys), paced, size);
}

}  // namespace keelson::migrate
