// Files as a seam: the real ones live in shim/os, a disk that forgets and fails in tests/support.
// Every operation returns an IoError; there are no exceptions. Paths are absolute or relative to
// the working directory, in the host's encoding.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace keelson::base {

// errno of a failed operation, or 0. `what` names the call and the path for a message.
struct [[nodiscard]] IoError {
  int code = 0;
  std::string what;
  bool ok() const { return code == 0; }
  // "fdatasync /a/b: Input/output error"; "" when ok.
  std::string text() const;
  // text() under the canonical code of the errno, such as kResourceExhausted for ENOSPC.
  absl::Status status() const { return {absl::ErrnoToStatusCode(code), text()}; }
};

// An open file. Not thread-safe, except that sync_data() may run beside write_at() of other ranges,
// and read_at() and prefetch() beside anything that does not change their range.
// The destructor closes; errors of close are of no consequence after a sync.
class File {
 public:
  virtual ~File() = default;
  // Reads exactly up to `size` bytes at `offset` into `out` (resized to what was there).
  virtual IoError read_at(uint64_t offset, size_t size, std::string& out) = 0;
  // The same if the system's cache has all of the range, so that it cannot wait for the disk.
  virtual bool read_cached(uint64_t /*offset*/, size_t /*size*/, std::string& /*out*/) {
    return false;
  }
  // As read_at(), but from the disk, and the system's cache keeps what it has. Where that is not
  // possible, it is read_at(). REQUIRES: `offset` and `size` are multiples of 4096.
  virtual IoError read_uncached(uint64_t offset, size_t size, std::string& out) {
    return read_at(offset, size, out);
  }
  // Starts to bring a range into the system's cache, without waiting for it. Advisory.
  virtual void prefetch(uint64_t /*offset*/, size_t /*size*/) {}
  // Writes all of `bytes` at `offset`, extending the file if needed.
  virtual IoError write_at(uint64_t offset, std::string_view bytes) = 0;
  // fdatasync: data and the metadata needed to read it are durable on return. After a failure the
  // state of the file is unknown: the caller must end the process, never retry (fsyncgate).
  virtual IoError sync_data() = 0;
  // fsync.
  virtual IoError sync_all() = 0;
  // Later reads come from the disk as far as nothing waits to be written to it: after a failed sync
  // of an earlier process the system holds bytes, and takes them for written, that the disk never
  // got. Advisory.
  virtual void forget_cached() {}
  // Frees the space of a range that nobody reads again. Advisory.
  virtual void punch_hole(uint64_t /*offset*/, uint64_t /*size*/) {}
  virtual IoError truncate(uint64_t size) = 0;
  // Reserves [0, size) so that later writes change no metadata; the new bytes read as zero.
  virtual IoError allocate(uint64_t size) = 0;
  virtual IoError size(uint64_t& out) = 0;
  // How many names the file has left (st_nlink). Where a file has one name at most, as in the
  // tests' file systems, nobody asks while it has one.
  virtual IoError names(uint64_t& out) {
    out = 0;
    return {};
  }
  // Whether another handle or mapping of the file exists, in any process. Handles that cannot read
  // (O_PATH) do not count. Unknown for a file of another user, or on a network file system.
  enum class OtherHandles : uint8_t { kNone, kSome, kUnknown };
  virtual OtherHandles other_handles() { return OtherHandles::kUnknown; }
  bool is_only_handle() { return other_handles() == OtherHandles::kNone; }
  // Exclusive lock held until close. etcd's kinds: an OFD lock on WAL segments, flock on the db.
  // EWOULDBLOCK when another process holds it. A file that was opened to be read gets a shared one
  // where the system gives no other for it: OFD always, flock on NFS.
  virtual IoError lock_ofd() = 0;
  virtual IoError lock_flock() = 0;
  // flock's other kind, which any number of readers hold beside each other and nobody beside
  // lock_flock(). NFS gives it, and only it, for a file that was opened to be read.
  virtual IoError lock_shared() { return lock_flock(); }
  // As lock_ofd(), of one byte, which need not be there.
  virtual IoError lock_byte(uint64_t) { return lock_ofd(); }
};

// Shortens a file in steps: freeing a gigabyte at once (ext4 with online discard: 100 ms) holds up
// the syncs of other files.
IoError truncate_in_steps(File& file, uint64_t size);
// Frees most of the space of a file that has lost its name, likewise. One that has another name, as
// a backup by hard links gives it, is left alone.
void free_in_steps(File& file);
// The same, and closes the file's last handle. Accepts nullptr.
void close_in_steps(std::unique_ptr<File> file);

enum class OpenMode {
  kRead,
  kReadWrite,
  kCreate /* create or truncate */,
  kCreateNew /* fails if there */
};

struct FileInfo {
  enum class Kind { kFile, kFolder, kOther /* a FIFO, socket or device */ };
  Kind kind = Kind::kOther;
  uint64_t size = 0;  // bytes of a kFile
  bool link = false;  // the path's last name is a symbolic link to it
};

// Thread-safe.
class FileSystem {
 public:
  virtual ~FileSystem() = default;
  virtual IoError open(const std::string& path, OpenMode mode, uint32_t permissions,
                       std::unique_ptr<File>& out) = 0;
  virtual IoError make_dir(const std::string& path, uint32_t permissions) = 0;  // ok if it is there
  // Names (not paths) of the entries, sorted bytewise, without "." and "..".
  virtual IoError list(const std::string& path, std::vector<std::string>& names) = 0;
  virtual IoError rename(const std::string& from, const std::string& to) = 0;
  virtual IoError remove(const std::string& path) = 0;  // file or empty folder
  virtual bool exists(const std::string& path) = 0;
  // What a path leads to. Unlike open(), it needs no permission to read and does not wait at a
  // FIFO. The default suits the tests' file systems, which have only files and folders.
  virtual IoError stat(const std::string& path, FileInfo& out);
  // fsync of a folder: entries created, renamed and removed in it are durable on return.
  virtual IoError sync_dir(const std::string& path) = 0;
  // The file system that a path is on, by a number that no other has. Tests have one.
  virtual IoError device(const std::string&, uint64_t& out) {
    out = 0;
    return {};
  }
  // What this process may still write there; kUnlimitedBytes if the file system reports no size.
  static constexpr uint64_t kUnlimitedBytes = uint64_t{1} << 60;
  virtual IoError free_bytes(const std::string& path, uint64_t& out) = 0;
  // The one path without links, "." and ".." of what is there or would be made there. Tests' file
  // systems have no links.
  virtual IoError resolve(const std::string& path, std::string& out) {
    out = path;
    return {};
  }
  // Who may do what, as chmod has it.
  virtual IoError permissions(const std::string&, uint32_t& out) {
    out = 0600;
    return {};
  }
  virtual IoError set_permissions(const std::string&, uint32_t) { return {}; }
};

// The folder that has the path's last name: "/a" of "/a/b" and "/a/b/", "." of "b".
std::string folder_of(std::string_view path);
// Like mkdir -p with mode 0700. The name of every folder on the way is durable in the one above,
// also of those that were there; but not where that is closed to this user or cannot be written:
// then somebody else made what is in it.
IoError make_folders(FileSystem& files, const std::string& path);
// Opens a file to lock it: for writing too, if that is allowed, since not every system gives an
// exclusive lock for a file that is only read.
IoError open_to_lock(FileSystem& files, const std::string& path, std::unique_ptr<File>& out);

}  // namespace keelson::base
