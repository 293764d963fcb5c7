#include "backends/native/directory.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "raft/wal/segment.h"

namespace keelson::native {

using base::IoError;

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
  return out;
}

std::string Directory::open(const std::string& metadata) {
  if (parts_.files.exists(options_.data_dir + "/proxy")) {
    return name() + " belongs to an etcd proxy";
  }
  bool there = false;
  IoError error = wal::Wal::exists(parts_.files, log_, there);
  if (!error.ok()) return error.text();
  if (std::string wrong = check_places(there); !wrong.empty()) return wrong;
  error = base::make_folders(parts_.files, snapshots());
  if (error.ok()) error = base::make_folders(parts_.files, base::folder_of(log_));
  if (!error.ok()) return error.text();
  KEELSON_LOG(parts_.logger, kInfo,
              there ? "server has already been initialized" : "Initialize and start etcd server",
              {"data-dir", options_.data_dir}, {"dir-type", there ? "member" : "empty"});
  if (!there) error = wal::Wal::create(parts_.files, wal_options(), metadata);
  if (error.code == EWOULDBLOCK) return in_use();
  // Names that are there need not be durable: a process may have been killed before it synced them.
  if (error.ok()) error = base::make_folders(parts_.files, log_);
  for (const std::string& dir : {snapshots(), member()}) {
    if (error.ok()) error = parts_.files.sync_dir(dir);
  }
  return error.text();
}

std::string Directory::find() const {
  bool there = false;
  const IoError error = wal::Wal::exists(parts_.files, log_, there);
  if (!error.ok()) return error.text();
  if (there) return "";
  return parts_.files.exists(database())
             ? log_is_missing()
             : "there is no data directory of a server at " + options_.data_dir;
}

// A log that is begun anew beside old data, or another's log, would hide what was acknowledged.
std::string Directory::check_places(bool there) {
  const std::string usual = member() + "/wal";
  std::string folder, own, other;
  bool two = false;
  IoError error = parts_.files.resolve(log_, own);
  if (error.ok()) error = parts_.files.resolve(member(), folder);
  if (error.ok()) error = parts_.files.resolve(usual, other);
  if (error.ok() && own != other) error = wal::Wal::exists(parts_.files, usual, two);
  if (!error.ok()) return error.text();
  elsewhere_ = own != folder + "/wal";
  if (two) {
    return name() + " has a write-ahead log in " + usual + ", but it is to be in " + log_ +
           (there ? ", where another one is: remove the one that is not the newest"
                  : ": move the folder there, or start without --wal-dir");
  }
  return !there && parts_.files.exists(database()) ? log_is_missing() : "";
}

std::string Directory::log_is_missing() const {
  return name() + " has a database file, but there is no " + "write-ahead log in " + log_ +
         ": name the folder that --wal-dir named before";
}

std::string Directory::in_use() const {
  return name() + " is in use by another process";
}

std::string Directory::lock(wal::Wal::Use use, std::vector<wal::HeldSegment>& held) {
  IoError error = wal::Wal::lock(parts_.files, wal_options(), use, held);
  if (error.ok() && held.empty()) return "no segment of a write-ahead log in " + log_;
  if (error.ok() && parts_.files.exists(database())) {
    error = base::open_to_lock(parts_.files, database(), db_lock_);
    if (error.ok()) error = db_lock_->lock_flock();
  }
  return error.code == EWOULDBLOCK ? in_use() : error.text();
}

IoError Directory::name_database(const std::string& path, std::unique_ptr<base::File> file) {
  IoError error = file->lock_flock();
  if (error.ok()) error = parts_.files.rename(path, database());
  if (!error.ok()) return error;
  // The old file is closed but never truncated: a backup job may still be reading it.
  db_lock_ = std::move(file);
  return parts_.files.sync_dir(snapshots());
}

std::string Directory::take_received(Index index) {
  std::unique_ptr<base::File> file;
  IoError error = base::open_to_lock(parts_.files, received(index), file);
  if (error.ok()) error = name_database(received(index), std::move(file));
  return error.text();
}

void Directory::remove_received(Index until) const {
  std::vector<std::string> names;
  if (!parts_.files.list(snapshots(), names).ok()) return;
  const std::string last = received(until);
  for (const std::string& name : names) {
    const std::string path = snapshots() + "/" + name;
    const bool old = name.ends_with(".snap.db") && path.size() == last.size() && path <= last;
    if (old) (void)parts_.files.remove(path);  // one that stays is tried again
  }
}

void Directory::remove_leftovers() const {
  std::vector<std::string> names;
  if (!parts_.files.list(snapshots(), names).ok()) return;
  for (const std::string& name : names) {
    bool leftover = name.starts_with("db.tmp") || name.starts_with("tmp");
    if (!leftover) continue;
    if (IoError error = parts_.files.remove(snapshots() + "/" + name); !error.ok()) {
      KEELSON_LOG(parts_.logger, kWarn, "failed to remove a leftover", {"error", error.text()});
    }
  }
}

// Files that are not the server's stay where they are; the operator hears of them, as of etcd's in
// the WAL's folder. Names that are etcd's are none of them.
void Directory::warn_of_strays() const {
  const struct {
    const char* message;
    std::string dir;
    bool (*known)(std::string_view name);
  } folders[] = {
      {"ignored file in member directory", member(),
       [](std::string_view name) {
         return name == "wal" || name == "snap" || name == "wal.tmp" || name == "seeds.json";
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
    std::vector<std::string> names;
    if (!parts_.files.list(folder.dir, names).ok()) continue;
    std::sort(names.begin(), names.end());
    for (const std::string& name : names) {
      const std::string path = folder.dir + "/" + name;
      if (folder.known(name) || path == log_) continue;
      KEELSON_LOG(parts_.logger, kWarn, folder.message, {"path", path});
    }
  }
}

}  // namespace keelson::native
