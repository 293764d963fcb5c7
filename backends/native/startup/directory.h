// The layout of the data directory: paths, creation, locking and cleanup.
//
//   DATA_DIR/member/snap/db   the last checkpoint, as etcd's database file
//   DATA_DIR/member/wal/      the write-ahead log, or elsewhere with --wal-dir
//   DATA_DIR/member/seeds.json   the keyring, if encryption is configured
//   DATA_DIR/member/peers     the URLs of the other members, for a repair
//   DATA_DIR/member/forced, DATA_DIR/member/unconfirmed-restore   see marks.h
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "backends/native/options.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// The path accessors and const methods are thread-safe; the others need one thread at a time.
class Directory {
 public:
  // Both outlive it.
  Directory(const NativeOptions& options, const NativeParts& parts);

  std::string name() const { return "data directory " + options_.data_dir; }  // for messages
  const std::string& log() const { return log_; }
  std::string snapshots() const { return member() + "/snap"; }
  std::string database() const { return snapshots() + "/db"; }
  std::string temp_database() const { return snapshots() + "/db.tmp"; }  // being written
  // etcd's name for a snapshot that was received from the leader but is not installed yet.
  std::string received(Index index) const;
  std::string peers_file() const { return member() + "/peers"; }
  std::string advice_without_wal() const;  // for an operator whose WAL is damaged or lost
  // For advice: the command that makes a new cluster of this member's name from a source.
  std::string migrate_command(const std::string& source_flags) const;
  std::string keyring_file() const { return member() + "/seeds.json"; }
  wal::WalOptions wal_options() const;

  // Creates missing directories, and a WAL with `metadata` if there is none.
  absl::Status open(const std::string& metadata);
  // The read-only alternative to open(): creates nothing, and fails if there is no WAL.
  absl::Status find() const;
  // Locks the WAL segments and the database file, which may be in different directories.
  // Unavailable if another process holds a lock.
  absl::Status lock(wal::Wal::Use use, std::vector<wal::HeldSegment>& held);
  // Renames the synced file at `path` to database(). It is locked first, so that the database file
  // is never unlocked.
  absl::Status install_database(const std::string& path, std::shared_ptr<base::File> file);
  // The locked handle of database(), or null. Sharing it lets File::is_only_handle() tell whether
  // another process has the file open.
  const std::shared_ptr<base::File>& database_file() const { return db_lock_; }
  // Removes database(). Frees its space at once, unless another process may have it open.
  absl::Status remove_database();
  // Does the same with received(index).
  absl::Status install_received(Index index);
  // Removes the received snapshots up to index `until`. Returns the first error.
  absl::Status remove_received(Index until) const;
  // Removes temporary files left by a crash. Wal::open() removes the WAL's own.
  void remove_leftovers() const;
  // Logs a warning for each unknown file. REQUIRES: temporary files have been removed.
  void warn_about_unknown_files() const;
  // Whether the WAL is somewhere other than member/wal. REQUIRES: open().
  bool log_is_elsewhere() const { return elsewhere_; }

 private:
  std::string member() const { return options_.data_dir + "/member"; }
  absl::Status check_wal_location(bool has_wal);
  absl::Status missing_wal_error() const;
  absl::Status in_use_error() const;

  const NativeOptions& options_;
  const NativeParts& parts_;
  const std::string log_;
  bool elsewhere_ = false;
  std::shared_ptr<base::File> db_lock_;  // flock on the database file, if there is one
};

}  // namespace keelson::native
