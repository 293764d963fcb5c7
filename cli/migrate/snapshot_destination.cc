// A snapshot file that `etcdutl snapshot restore` takes.
#include <cerrno>
#include <utility>

#include "api/base/status.h"
#include "cli/migrate/claim.h"
#include "cli/migrate/destination.h"
#include "cli/migrate/outgoing.h"
#include "cli/migrate/snapshot_file.h"

namespace keelson::migrate {

namespace {

class SnapshotDestination final : public Destination {
 public:
  SnapshotDestination(std::string path, const Parts& parts)
      : path_(std::move(path)), part_(path_ + ".part"), parts_(parts) {}
  ~SnapshotDestination() override {
    if (file_ != nullptr) warn_if_not_removed(parts_, parts_.files.remove(part_));
  }

  absl::Status prepare() override {
    if (parts_.files.exists(path_)) return absl::AlreadyExistsError(path_ + " already exists");
    absl::Status error = lock_new_file(parts_.files, part_, file_);
    if (base::errno_of(error) == EWOULDBLOCK) return claimed_error(path_);
    // Another command may have finished in the meantime.
    if (parts_.files.exists(path_)) return absl::AlreadyExistsError(path_ + " already exists");
    return error;
  }

  absl::Status write(const State& state, const ProgressFn& progress) override {
    const std::unique_ptr<backends::CheckpointSource> rows = state.rows();
    Outgoing::Own own;
    own.index = std::max(own.index, rows->index());
    own.term = std::max(own.term, rows->term());
    Outgoing outgoing(*rows, std::move(own));
    outgoing.tell(progress, static_cast<uint64_t>(state.engine().live_row_bytes()));
    uint64_t size = 0;
    KEELSON_RETURN_IF_ERROR(file_->truncate(0));
    KEELSON_RETURN_IF_ERROR(write_database(outgoing, state.keys(), *file_, size));
    std::string digest;
    KEELSON_RETURN_IF_ERROR(digest_of(*file_, size, parts_.digests, digest));
    KEELSON_RETURN_IF_ERROR(file_->write_at(size, digest));
    return file_->sync_all();
  }

  absl::Status read_back(State& state) override {
    return read_back_database(part_, true, parts_, state);
  }

  absl::Status finish() override {
    absl::Status error = parts_.files.rename(part_, path_);
    const size_t slash = path_.rfind('/');
    const std::string folder = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
    if (error.ok()) {
      file_.reset();
      error = parts_.files.sync_dir(folder);
    }
    return error;
  }

 private:
  const std::string path_, part_;
  const Parts parts_;
  std::unique_ptr<base::File> file_;  // part_, locked
};

}  // namespace

std::unique_ptr<Destination> make_snapshot_destination(const std::string& file,
                                                       const Parts& parts) {
  return std::make_unique<SnapshotDestination>(file, parts);
}

}  // namespace keelson::migrate
