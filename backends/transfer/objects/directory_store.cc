#include "backends/transfer/objects/directory_store.h"

#include <atomic>
#include <cerrno>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

// Followed by the start time in seconds and a unique number: base::FileSystem has no file times.
constexpr std::string_view kTemporaryPrefix = ".keelson-upload-";
constexpr size_t kFileChunkBytes = 256 << 10;
// One sync of a whole large file would hold up the WAL's syncs on the same disk, and cancel().
constexpr uint64_t kBytesPerSync = 8 << 20;
constexpr int kCreateAttempts = 8;

using FileKind = base::FileInfo::Kind;

// NotFound is reserved for a missing object in read(), and ResourceExhausted for a full disk, which
// a lack of descriptors or memory is not.
absl::Status file_status(const absl::Status& error) {
  const int number = base::errno_of(error);
  if (number == ENOSPC || number == EDQUOT) return error;
  if (number == ENOENT || number == ESTALE || absl::IsResourceExhausted(error)) {
    return absl::UnavailableError(base::error_text(error));
  }
  return absl::IsNotFound(error) ? absl::FailedPreconditionError(base::error_text(error)) : error;
}

// NFS clients rename a removed file that is still open to .nfsXXXX. lost+found is closed to all
// but root, and is there whenever the directory is the root of a volume.
bool is_hidden_file(std::string_view name) {
  return name.starts_with(kTemporaryPrefix) || name.starts_with(".nfs") || name == "lost+found";
}

// When the temporary file of this name was created; empty for other names.
std::optional<std::chrono::seconds> temporary_file_time(std::string_view name) {
  if (!name.starts_with(kTemporaryPrefix)) return std::nullopt;
  name.remove_prefix(kTemporaryPrefix.size());
  const auto seconds = parse_number<uint32_t>(cut(name, '-').first);
  if (!seconds) return std::nullopt;
  return std::chrono::seconds(*seconds);
}

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(std::string root, base::FileSystem& files, const base::Clock& clock, uint64_t seed)
      : root_(std::move(root)), files_(files), clock_(clock), next_temporary_(seed) {}

  absl::Status put(const std::string& path, std::string_view bytes) override {
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Upload> file, upload(path, bytes.size()));
    KEELSON_RETURN_IF_ERROR(file->append(bytes));
    return file->commit();
  }

  absl::StatusOr<std::unique_ptr<Upload>> upload(const std::string& path, uint64_t size) override;

  absl::Status read(const std::string& path,
                    absl::FunctionRef<absl::Status(std::string_view)> take) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    KEELSON_RETURN_IF_ERROR(check_running());
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file, open_object(host_path(path)));
    const absl::StatusOr<uint64_t> size = file->size();
    KEELSON_RETURN_IF_ERROR(file_status(size.status()));
    std::string chunk;
    for (uint64_t offset = 0; offset < *size; offset += chunk.size()) {
      KEELSON_RETURN_IF_ERROR(check_running());
      const size_t wanted = std::min<uint64_t>(kFileChunkBytes, *size - offset);
      KEELSON_RETURN_IF_ERROR(file_status(file->read_at(offset, wanted, chunk)));
      if (chunk.empty()) return absl::AbortedError(host_path(path) + " shrank while it was read");
      KEELSON_RETURN_IF_ERROR(take(chunk));
    }
    file->forget_cached();  // a backup is read once
    return absl::OkStatus();
  }

  absl::StatusOr<Listing> list(const std::string& folder) override {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, names_in(folder));
    Listing listing;
    for (const std::string& name : names) {
      if (is_hidden_file(name)) continue;
      KEELSON_RETURN_IF_ERROR(check_running());
      KEELSON_RETURN_IF_ERROR(add_entry(host_path(join_path(folder, name)), name, listing));
    }
    return listing;
  }

  absl::Status remove(const std::string& path) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    KEELSON_RETURN_IF_ERROR(check_running());
    const absl::Status error = files_.remove(host_path(path));
    if (base::errno_of(error) == ENOENT) return absl::OkStatus();
    KEELSON_RETURN_IF_ERROR(file_status(error));
    // Callers rely on the order of removals, also across a power failure.
    const absl::Status synced = sync_folder_of(path);
    remove_empty_folders_above(path);
    const int number = base::errno_of(synced);
    return number == ENOENT || number == ESTALE ? absl::OkStatus() : file_status(synced);
  }

  absl::Status abort_stale_uploads(const std::string& folder, base::Duration age) override {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, names_in(folder));
    absl::Status status;
    for (const std::string& name : names) {
      const std::string path = join_path(folder, name);
      const absl::StatusOr<base::FileInfo> info = files_.stat(host_path(path));
      // A link may lead in a circle, or to a tree of any size.
      if (!info.ok() || info->link) continue;
      const std::optional<std::chrono::seconds> started = temporary_file_time(name);
      if (info->kind == FileKind::kFile && started && clock_.wall().since_epoch - *started >= age) {
        if (const absl::Status removed = remove(path); !absl::IsPermissionDenied(removed)) {
          status.Update(removed);
        }
      } else if (info->kind == FileKind::kFolder && !is_hidden_file(name) &&
                 files_.list(host_path(path)).ok()) {
        status.Update(abort_stale_uploads(path, age));
      }
    }
    return status;
  }

  void cancel() override { cancelled_ = true; }

 private:
  class FileUpload;

  absl::Status check_running() const { return cancelled_ ? store_cancelled() : absl::OkStatus(); }
  std::string host_path(std::string_view path) const { return join_path(root_, path); }

  absl::StatusOr<std::vector<std::string>> names_in(const std::string& folder) {
    KEELSON_RETURN_IF_ERROR(check_folder(folder));
    KEELSON_RETURN_IF_ERROR(check_running());
    absl::StatusOr<std::vector<std::string>> listed = files_.list(host_path(folder));
    if (base::errno_of(listed.status()) == ENOENT) return std::vector<std::string>();
    KEELSON_RETURN_IF_ERROR(file_status(listed.status()));
    std::vector<std::string> names = *std::move(listed);
    std::erase_if(names, [](const std::string& name) { return !check_path(name).ok(); });
    return names;
  }

  absl::StatusOr<std::unique_ptr<base::File>> open_object(const std::string& path) {
    const auto open_error = [](const absl::Status& error) {
      return base::errno_of(error) == ENOENT ? error : file_status(error);
    };
    const absl::StatusOr<base::FileInfo> info = files_.stat(path);
    if (!info.ok()) return open_error(info.status());
    if (info->kind == FileKind::kFolder) {
      return absl::NotFoundError(path + " is a folder");
    }
    // Opening a FIFO would wait for a writer.
    if (info->kind == FileKind::kOther) {
      return absl::FailedPreconditionError(path + " is not a regular file");
    }
    absl::StatusOr<std::unique_ptr<base::File>> file = files_.open(path, base::OpenMode::kRead, 0);
    if (!file.ok()) return open_error(file.status());
    return file;
  }

  // An entry that is closed to us fails when it is read or listed itself.
  absl::Status add_entry(const std::string& path, const std::string& name, Listing& listing) {
    const absl::StatusOr<base::FileInfo> info = files_.stat(path);
    switch (base::errno_of(info.status())) {
      case ENOENT:  // removed since, or a link that leads nowhere
      case ESTALE:
      case ELOOP:
      case ENOTDIR:
      case ENAMETOOLONG:
        return absl::OkStatus();
      case EACCES:  // such as a link into a closed folder, or a dead FUSE mount: it could be either
      case EPERM:
      case ENOTCONN:
        listing.objects.push_back({name, 0});
        listing.folders.push_back(name);
        return absl::OkStatus();
      default:
        KEELSON_RETURN_IF_ERROR(file_status(info.status()));
    }
    if (info->kind == FileKind::kFile) listing.objects.push_back({name, info->size});
    if (info->kind != FileKind::kFolder) return absl::OkStatus();
    const absl::StatusOr<std::vector<std::string>> inside = files_.list(path);
    const int number = base::errno_of(inside.status());
    const bool empty = inside.ok() ? inside->empty() : number == ENOENT || number == ESTALE;
    if (!empty) listing.folders.push_back(name);
    return absl::OkStatus();
  }

  // Creates a temporary file beside `path`, and its folders if they are missing.
  absl::Status create_temporary(const std::string& path, std::string& temporary,
                                std::unique_ptr<base::File>& file) {
    const std::string folder = base::folder_of(host_path(path));
    const auto now = std::chrono::floor<std::chrono::seconds>(clock_.wall().since_epoch);
    absl::Status error;
    // Another process may remove the folder while it is empty.
    for (int attempt = 0; attempt < kCreateAttempts; ++attempt) {
      temporary = join_path(folder, kTemporaryPrefix) + std::to_string(now.count()) + "-" +
                  base::hex16(next_temporary_++);
      absl::StatusOr<std::unique_ptr<base::File>> opened =
          files_.open(temporary, base::OpenMode::kCreateNew, 0600);
      error = opened.status();
      if (opened.ok()) file = *std::move(opened);
      const int number = base::errno_of(error);
      if (number == EEXIST) continue;
      if (number != ENOENT && number != ESTALE) break;
      absl::Status made = base::make_folders(files_, folder);
      if (!made.ok() && base::errno_of(made) != ENOENT) return made;
    }
    return error;
  }

  absl::Status sync_folder_of(const std::string& path) {
    absl::Status error = files_.sync_dir(base::folder_of(host_path(path)));
    // Some network file systems cannot sync a folder; their server makes each change durable.
    return base::errno_of(error) == EINVAL ? absl::OkStatus() : error;
  }

  void remove_empty_folders_above(std::string_view path) {
    for (size_t slash = 0; (slash = path.rfind('/')) != std::string_view::npos;) {
      path = path.substr(0, slash);
      // With the slash, a symbolic link to a folder is refused instead of being unlinked.
      if (!files_.remove(host_path(path) + "/").ok()) return;
    }
  }

  const std::string root_;
  base::FileSystem& files_;
  const base::Clock& clock_;
  std::atomic<uint64_t> next_temporary_;
  std::atomic<bool> cancelled_{false};
};

class DirectoryStore::FileUpload final : public Upload {
 public:
  FileUpload(DirectoryStore& store, std::string path, uint64_t size)
      : store_(store), path_(std::move(path)), size_(size) {}
  ~FileUpload() override { discard(); }

  absl::Status start() {
    const absl::Status error = store_.create_temporary(path_, temporary_, file_);
    if (!error.ok()) temporary_.clear();
    return record(file_status(error));
  }

  absl::Status append(std::string_view bytes) override {
    return status_.ok() ? record(write(bytes)) : status_;
  }

  absl::Status commit() override {
    KEELSON_RETURN_IF_ERROR(status_.ok() ? record(publish()) : status_);
    status_ = already_committed(path_);
    return absl::OkStatus();
  }

 private:
  absl::Status write(std::string_view bytes) {
    if (bytes.size() > size_ - written_) {
      return wrong_upload_size(path_, size_, written_ + bytes.size());
    }
    while (!bytes.empty()) {
      KEELSON_RETURN_IF_ERROR(store_.check_running());
      const std::string_view piece = bytes.substr(0, kBytesPerSync - written_ % kBytesPerSync);
      KEELSON_RETURN_IF_ERROR(file_status(file_->write_at(written_, piece)));
      written_ += piece.size();
      bytes.remove_prefix(piece.size());
      if (written_ % kBytesPerSync == 0) KEELSON_RETURN_IF_ERROR(file_status(file_->sync_data()));
    }
    return absl::OkStatus();
  }

  absl::Status publish() {
    KEELSON_RETURN_IF_ERROR(store_.check_running());
    if (written_ != size_) return wrong_upload_size(path_, size_, written_);
    KEELSON_RETURN_IF_ERROR(file_status(file_->sync_all()));
    file_->forget_cached();  // so that reading it back tests the disk
    file_.reset();
    KEELSON_RETURN_IF_ERROR(file_status(store_.files_.rename(temporary_, store_.host_path(path_))));
    temporary_.clear();
    return file_status(store_.sync_folder_of(path_));
  }

  // A failure frees the space at once, since it may be a full disk.
  absl::Status record(absl::Status status) {
    status_ = std::move(status);
    if (!status_.ok()) discard();
    return status_;
  }

  void discard() {
    file_.reset();
    if (temporary_.empty()) return;
    // If this fails, abort_stale_uploads() removes the file later.
    if (store_.files_.remove(temporary_).ok()) store_.remove_empty_folders_above(path_);
    temporary_.clear();
  }

  DirectoryStore& store_;
  const std::string path_;
  const uint64_t size_;
  std::string temporary_;  // "" unless the file exists
  std::unique_ptr<base::File> file_;
  uint64_t written_ = 0;
  absl::Status status_;
};

absl::StatusOr<std::unique_ptr<Upload>> DirectoryStore::upload(const std::string& path,
                                                               uint64_t size) {
  KEELSON_RETURN_IF_ERROR(check_path(path));
  KEELSON_RETURN_IF_ERROR(check_running());
  auto file = std::make_unique<FileUpload>(*this, path, size);
  KEELSON_RETURN_IF_ERROR(file->start());
  return file;
}

}  // namespace

std::unique_ptr<ObjectStore> make_directory_store(std::string root, base::FileSystem& files,
                                                  const base::Clock& clock, uint64_t seed) {
  return std::make_unique<DirectoryStore>(std::move(root), files, clock, seed);
}

}  // namespace keelson::objects
