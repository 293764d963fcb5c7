// A snapshot that `etcdctl snapshot save` took, or a database file.
#include <cerrno>
#include <utility>

#include "backends/crypt/envelope/encrypted_snapshot.h"
#include "backends/migrate/snapshot_file.h"
#include "backends/migrate/source.h"
#include "backends/native/checkpoint_file.h"

namespace keelson::migrate {

namespace {

class SnapshotSource final : public Source {
 public:
  SnapshotSource(std::string path, bool skip_hash_check, const crypt::KeeperOptions& encryption,
                 const Parts& parts)
      : path_(std::move(path)),
        skip_hash_check_(skip_hash_check),
        parts_(parts),
        keeper_(encryption, keeper_parts(parts)) {}

  std::string open() override {
    if (!parts_.files.exists(path_)) return "there is no file " + path_;
    std::unique_ptr<base::File> file;
    uint64_t size = 0;
    base::IoError error = parts_.files.open(path_, base::OpenMode::kRead, 0, file);
    // A server holds its database file against this lock; other readers do not. Where files cannot
    // be locked, no server runs.
    if (error.ok()) error = parts_.files.open(path_, base::OpenMode::kRead, 0, lock_);
    if (error.ok() && lock_->lock_shared().code == EWOULDBLOCK) {
      return path_ + " is in use by another process";
    }
    if (error.ok()) error = file->size(size);
    if (!error.ok()) return error.text();
    if (std::string wrong = check_digest(*file, size); !wrong.empty()) return wrong;
    std::string wrong = native::CheckpointFile::open(std::move(file), rows_);
    if (wrong.empty() && rows_->sealed()) wrong = unseal();
    return wrong.empty() ? "" : path_ + ": " + wrong;
  }

  std::string load(State& state) override {
    crypt::OpeningReader opening(*rows_, keeper_.keys());
    const bool sealed = rows_->sealed();
    std::string wrong =
        state.install(sealed ? static_cast<backends::CheckpointReader&>(opening) : *rows_);
    if (!opening.failure().empty()) wrong = opening.failure();
    if (!rows_->damage().empty()) wrong = rows_->damage();
    return wrong.empty() ? "" : path_ + ": " + wrong;
  }

 private:
  std::string unseal() {
    crypt::SeedBook book;
    std::string wrong = crypt::read_seeds(*rows_, book);
    if (!wrong.empty()) return wrong;
    crypt::SeedCopy seeds(std::move(book));
    return keeper_.open_to_read(seeds);
  }

  std::string check_digest(base::File& file, uint64_t size) {
    if (skip_hash_check_) return "";
    if (!has_trailer(size)) {
      return path_ +
             " has no digest behind it, as snapshots have; a database file that was copied "
             "needs --skip-hash-check";
    }
    std::string wanted, found;
    base::IoError error = file.read_at(size - kTrailer, kTrailer, wanted);
    if (error.ok()) error = digest_of(file, size - kTrailer, parts_.digests, found);
    if (!error.ok()) return error.text();
    return wanted == found ? "" : path_ + " is damaged: its SHA-256 is not the one behind it";
  }

  const std::string path_;
  const bool skip_hash_check_;
  const Parts parts_;
  crypt::Keeper keeper_;
  std::unique_ptr<base::File> lock_;
  std::unique_ptr<native::CheckpointFile> rows_;
};

}  // namespace

std::unique_ptr<Source> make_snapshot_source(const std::string& file, bool skip_hash_check,
                                             const crypt::KeeperOptions& encryption,
                                             const Parts& parts) {
  return std::make_unique<SnapshotSource>(file, skip_hash_check, encryption, parts);
}

}  // namespace keelson::migrate
