#include "backends/native/startup/directory.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/contract/formats/backup_state_file.h"
#include "backends/native/startup/marks.h"
#include "backends/native/startup/unfinished.h"
#include "raft/wal/segment.h"

namespace keelson::native {

namespace {
std::string log_folder(const NativeOptions& options) {
  if (options.wal_dir.empty()) return options.data_dir + "/member/wal";
  std::string out = options.wal_dir;
  while (out.size() > 1 && out.ends_with('/')) out.pop_back();
  return out;
}
}  // namespace

Directory::Directory(const NativeOptions& options, const NativeParts& parts)
    : options_(options), parts_(parts), log_(log_folder(options)) {}

std::string Directory::received(Index index) const {
  return snapshots() + "/" + base::hex16(index.value()) + ".snap.db";
}

wal::WalOptions Directory::wal_options() const {
  wal::WalOptions out;
  out.dir = log_;
  out.segment_bytes = options_.segment_bytes;
  out.min_segments = options_.max_wals == 0 ? SIZE_MAX : options_.max_wals;
  out.unsafe_no_fsync = options_.unsafe_no_fsync;
  return out;
}

absl::Status Directory::open(const std::string& metadata) {
  if (parts_.files.exists(options_.data_dir + "/proxy")) {
    return absl::FailedPreconditionError(name() + " belongs to an etcd proxy");
  }
  KEELSON_RETURN_IF_ERROR(refuse_unfinished(options_.data_dir, parts_.files));
  bool has_wal = false;
  KEELSON_RETURN_IF_ERROR(wal::Wal::exists(parts_.files, log_, has_wal));
  KEELSON_RETURN_IF_ERROR(check_wal_location(has_wal));
  KEELSON_RETURN_IF_ERROR(base::make_folders(parts_.files, snapshots()));
  KEELSON_RETURN_IF_ERROR(base::make_folders(parts_.files, base::folder_of(log_)));
  KEELSON_LOG(parts_.logger, kInfo,
              has_wal ? "server has already been initialized" : "Initialize and start etcd server",
              {"data-dir", options_.data_dir}, {"dir-type", has_wal ? "member" : "empty"});
  if (!has_wal) {
    const absl::Status created = wal::Wal::create(parts_.files, wal_options(), metadata);
    if (base::errno_of(created) == EWOULDBLOCK) return in_use_error();
    KEELSON_RETURN_IF_ERROR(created);
  }
  // An earlier process may have been killed before it synced these directories.
  KEELSON_RETURN_IF_ERROR(base::make_folders(parts_.files, log_));
  KEELSON_RETURN_IF_ERROR(parts_.files.sync_dir(snapshots()));
  return parts_.files.sync_dir(member());
}

absl::Status Directory::find() const {
  bool has_wal = false;
  KEELSON_RETURN_IF_ERROR(wal::Wal::exists(parts_.files, log_, has_wal));
  if (has_wal) return absl::OkStatus();
  return parts_.files.exists(database())
             ? missing_wal_error()
             : absl::NotFoundError("there is no data directory at " + options_.data_dir);
}

// Creating a new WAL next to old data, or using the wrong WAL, would lose acknowledged writes.
absl::Status Directory::check_wal_location(bool has_wal) {
  const std::string usual = member() + "/wal";
  KEELSON_ASSIGN_OR_RETURN(const std::string own, parts_.files.resolve(log_));
  KEELSON_ASSIGN_OR_RETURN(const std::string folder, parts_.files.resolve(member()));
  KEELSON_ASSIGN_OR_RETURN(const std::string other, parts_.files.resolve(usual));
  bool has_default_wal = false;
  if (own != other) KEELSON_RETURN_IF_ERROR(wal::Wal::exists(parts_.files, usual, has_default_wal));
  elsewhere_ = own != folder + "/wal";
  if (has_default_wal) {
    return absl::FailedPreconditionError(
        name() + " has a write-ahead log in " + usual + ", but --wal-dir is " + log_ +
        (has_wal ? ", which also contains one: remove the older of the two"
                 : ": move the log to that directory, or start without --wal-dir"));
  }
  return !has_wal && parts_.files.exists(database()) ? missing_wal_error() : absl::OkStatus();
}

absl::Status Directory::missing_wal_error() const {
  return absl::FailedPreconditionError(
      name() + " has a database file, but there is no write-ahead log in " + log_ +
      ": set --wal-dir to the directory that contains the log. If the log is lost: " +
      advice_without_wal());
}

std::string Directory::advice_without_wal() const {
  return "if the cluster has other members, replace this one. Otherwise go on from the database "
         "file (see recovery.md): " +
         migrate_command("--skip-hash-check --from snapshot:" + database());
}

std::string Directory::migrate_command(const std::string& source_flags) const {
  return absl::StrCat("keelson migrate ", source_flags, " --to native:NEW_DATA_DIR --name ",
                      options_.name, " --initial-advertise-peer-urls ",
                      absl::StrJoin(options_.peer_urls, ","),
                      parts_.files.exists(keyring_file()) ? " --encryption-config FILE" : "");
}

absl::Status Directory::in_use_error() const {
  return absl::UnavailableError(name() + " is in use by another process");
}

absl::Status Directory::lock(wal::Wal::Use use, std::vector<wal::HeldSegment>& held) {
  absl::Status error = wal::Wal::lock(parts_.files, wal_options(), use, held);
  if (error.ok() && held.empty())
    return absl::DataLossError("no write-ahead log segment found in " + log_);
  if (error.ok() && db_lock_ == nullptr && parts_.files.exists(database())) {
    absl::StatusOr<std::unique_ptr<base::File>> file = base::open_to_lock(parts_.files, database());
    error = file.status();
    if (error.ok()) {
      db_lock_ = *std::move(file);
      error = db_lock_->lock(base::LockKind::kFlock);
    }
  }
  return base::errno_of(error) == EWOULDBLOCK ? in_use_error() : error;
}

absl::Status Directory::install_database(const std::string& path,
                                         std::shared_ptr<base::File> file) {
  KEELSON_RETURN_IF_ERROR(file->lock(base::LockKind::kFlock));
  KEELSON_RETURN_IF_ERROR(parts_.files.rename(path, database()));
  // The old file is only closed: a backup job may still be reading it.
  db_lock_ = std::move(file);
  return parts_.files.sync_dir(snapshots());
}

absl::Status Directory::remove_database() {
  absl::Status error = parts_.files.remove(database());
  if (error.ok() || base::errno_of(error) == ENOENT) error = parts_.files.sync_dir(snapshots());
  KEELSON_RETURN_IF_ERROR(error);
  // The store's old state keeps the handle until it is replaced.
  const std::shared_ptr<base::File> file = std::exchange(db_lock_, nullptr);
  if (file != nullptr && file->is_only_handle()) base::free_in_steps(*file);
  return absl::OkStatus();
}

absl::Status Directory::install_received(Index index) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           base::open_to_lock(parts_.files, received(index)));
  return install_database(received(index), std::move(file));
}

absl::Status Directory::remove_received(Index until) const {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, parts_.files.list(snapshots()));
  absl::Status status;
  const std::string last = received(until);
  for (const std::string& name : names) {
    const std::string path = snapshots() + "/" + name;
    const bool old = name.ends_with(".snap.db") && path.size() == last.size() && path <= last;
    if (old) status.Update(parts_.files.remove(path));
  }
  return status;
}

void Directory::remove_leftovers() const {
  const absl::StatusOr<std::vector<std::string>> names = parts_.files.list(snapshots());
  absl::Status status = names.status();
  for (const std::string& name : names.value_or(std::vector<std::string>())) {
    if (name.starts_with("db.tmp") || name.starts_with("tmp")) {
      status.Update(parts_.files.remove(snapshots() + "/" + name));
    }
  }
  if (status.ok()) return;
  KEELSON_LOG(parts_.logger, kWarn, "failed to remove a temporary file",
              {"error", base::error_text(status)});
}

// Unknown files are never removed. etcd logs the same warning for its WAL directory.
void Directory::warn_about_unknown_files() const {
  const struct {
    const char* message;
    std::string dir;
    bool (*known)(std::string_view name);
  } folders[] = {
      {"ignored file in member directory", member(),
       [](std::string_view name) {
         return name == "wal" || name == "snap" || name == "wal.tmp" || name == "seeds.json" ||
                name == "peers" || name == "peers.tmp" || name == kRestoreMark ||
                name == kForceMark || name == kDiffersMark ||
                name.starts_with(backends::kBackupStateFile);
       }},
      {"ignored file in WAL directory", log_,
       [](std::string_view name) {
         wal::SegmentName segment;
         return wal::parse_segment_name(name, segment);
       }},
      {"ignored file in snapshot directory", snapshots(),
       [](std::string_view name) {
         return name == "db" || name.ends_with(".snap") || name.ends_with(".snap.db");
       }},
  };
  for (const auto& folder : folders) {
    absl::StatusOr<std::vector<std::string>> names = parts_.files.list(folder.dir);
    if (!names.ok()) continue;
    std::sort(names->begin(), names->end());
    for (const std::string& name : *names) {
      const std::string path = folder.dir + "/" + name;
      if (folder.known(name) || path == log_) continue;
      KEELSON_LOG(parts_.logger, kWarn, folder.message, {"path", path});
    }
  }
}

}  // namespace keelson::native
