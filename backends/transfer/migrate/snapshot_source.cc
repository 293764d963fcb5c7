// A snapshot that `etcdctl snapshot save` took, or a database file.
#include <cerrno>
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "backends/transfer/migrate/snapshot_file.h"
#include "backends/transfer/migrate/source.h"

namespace keelson::migrate {

namespace {

class SnapshotSource final : public Source {
 public:
  SnapshotSource(std::string path, bool skip_hash_check, const crypt::KeyManagerOptions& encryption,
                 const Parts& parts)
      : path_(std::move(path)),
        skip_hash_check_(skip_hash_check),
        parts_(parts),
        key_manager_(encryption, key_manager_deps(parts)) {}

  // For a file that the caller has written and still locks: decrypts with `keys` instead of the
  // configuration. REQUIRES: before open().
  void read_back_with(std::shared_ptr<const crypt::Keys> keys) {
    keys_ = std::move(keys);
    reading_back_ = true;
  }

  absl::Status open() override {
    if (!parts_.files.exists(path_)) return absl::NotFoundError(path_ + " does not exist");
    std::unique_ptr<base::File> file;
    uint64_t size = 0;
    base::IoError error = parts_.files.open(path_, base::OpenMode::kRead, 0, file);
    // A server holds its database file against this lock; other readers do not. Where files cannot
    // be locked, no server runs.
    if (error.ok()) error = parts_.files.open(path_, base::OpenMode::kRead, 0, lock_);
    if (error.ok() && !reading_back_ && lock_->lock_shared().code == EWOULDBLOCK) {
      return absl::FailedPreconditionError(path_ + " is in use by another process");
    }
    if (error.ok()) error = file->size(size);
    if (!error.ok()) return error.status();
    KEELSON_RETURN_IF_ERROR(check_digest(*file, size));
    KEELSON_RETURN_IF_ERROR(base::with_context(path_, open_rows(std::move(file))));
    // A copy of a running member's file has no SHA-256, and may be torn.
    return has_trailer(size) ? absl::OkStatus() : base::with_context(path_, rows_->check_pages());
  }

  absl::Status load(State& state) override {
    crypt::DecryptingReader decrypted(*rows_, keys_ != nullptr ? keys_ : key_manager_.keys());
    const absl::Status status = rows_->sealed() ? state.install(decrypted) : state.install(*rows_);
    // A corrupt file is the cause of any other error.
    return base::with_context(path_, rows_->failure().ok() ? status : rows_->failure());
  }

 private:
  absl::Status open_rows(std::unique_ptr<base::File> file) {
    KEELSON_ASSIGN_OR_RETURN(rows_, native::CheckpointFile::open(std::move(file)));
    if (!rows_->sealed() || keys_ != nullptr) return absl::OkStatus();
    crypt::Keyring keyring;
    KEELSON_RETURN_IF_ERROR(crypt::read_keyring(*rows_, keyring));
    crypt::MemoryKeyringStore store(std::move(keyring));
    return key_manager_.open_read_only(store);
  }

  absl::Status check_digest(base::File& file, uint64_t size) {
    if (skip_hash_check_) return absl::OkStatus();
    if (!has_trailer(size)) {
      return absl::FailedPreconditionError(
          path_ + " has no snapshot checksum; for a copied database file, pass --skip-hash-check");
    }
    std::string wanted, found;
    base::IoError error = file.read_at(size - kTrailer, kTrailer, wanted);
    if (error.ok()) error = digest_of(file, size - kTrailer, parts_.digests, found);
    if (!error.ok()) return error.status();
    if (wanted == found) return absl::OkStatus();
    return absl::DataLossError(path_ + " is corrupt: SHA-256 checksum mismatch");
  }

  const std::string path_;
  const bool skip_hash_check_;
  const Parts parts_;
  crypt::KeyManager key_manager_;
  std::shared_ptr<const crypt::Keys> keys_;
  bool reading_back_ = false;
  std::unique_ptr<base::File> lock_;
  std::unique_ptr<native::CheckpointFile> rows_;
};

}  // namespace

absl::Status read_back_database(const std::string& path, bool with_trailer, const Parts& parts,
                                State& state) {
  SnapshotSource source(path, !with_trailer, {}, parts);
  source.read_back_with(state.keys());
  KEELSON_RETURN_IF_ERROR(source.open());
  return source.load(state);
}

std::unique_ptr<Source> make_snapshot_source(const std::string& file, bool skip_hash_check,
                                             const crypt::KeyManagerOptions& encryption,
                                             const Parts& parts) {
  return std::make_unique<SnapshotSource>(file, skip_hash_check, encryption, parts);
}

}  // namespace keelson::migrate
