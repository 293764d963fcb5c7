// Files as a seam: the real ones live in shim/os, a disk that forgets and fails in tests/support.
// Paths are absolute or relative to the working directory, in the host's encoding. Offsets and
// sizes are in bytes. Every failure is a status from io_error(); there are no exceptions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::base {

// The failure of a file operation, with the canonical code of the errno `number`, such as
// kResourceExhausted for ENOSPC. `what` names the call and the path, for a message like
// "fdatasync /a/b: Input/output error". REQUIRES: `number` is not 0.
absl::Status io_error(int number, std::string_view what);
// The errno that io_error() was given; 0 for OK and for every other status. Decide by this, not by
// the code, which is the same for a full disk and a lack of descriptors. Copies keep the errno. A
// status that is built anew, as by with_context(), has none: it is about more than one call.
int errno_of(const absl::Status& status);

// A file can have an OFD lock and a flock at once; the two families do not see each other.
enum class LockKind : uint8_t {
  kOfd,          // exclusive, on the whole file: etcd's lock on WAL segments
  kFarByte,      // as kOfd, but only on the byte at 2^62, so that others can lock real ranges
  kFlock,        // exclusive: etcd's lock on the database file
  kSharedFlock,  // any number of readers hold it beside each other, and nobody beside kFlock
};

// An open file. Not thread-safe, except that sync_data() may run beside write_at() of other ranges,
// and read_at() and prefetch() beside anything that does not change their range.
// The destructor closes; errors of close are of no consequence after a sync. The methods with a
// default only serve speed or space, and a wrapper may do without them.
class File {
 public:
  virtual ~File() = default;
  // Reads up to `size` bytes at `offset` into `out`, which is resized to what was there. The buffer
  // is the caller's, so that repeated reads allocate nothing.
  virtual absl::Status read_at(uint64_t offset, size_t size, std::string& out) = 0;
  // The same if the system's cache has all of the range, so that it cannot wait for the disk.
  virtual bool read_cached(uint64_t /*offset*/, size_t /*size*/, std::string& /*out*/) {
    return false;
  }
  // As read_at(), but from the disk, and the system's cache keeps what it has. Where that is not
  // possible, it is read_at(). REQUIRES: `offset` and `size` are multiples of 4096.
  virtual absl::Status read_uncached(uint64_t offset, size_t size, std::string& out) {
    return read_at(offset, size, out);
  }
  // Starts to bring a range into the system's cache, without waiting for it. Advisory.
  virtual void prefetch(uint64_t /*offset*/, size_t /*size*/) {}
  // Writes all of `bytes` at `offset`, extending the file if needed.
  virtual absl::Status write_at(uint64_t offset, std::string_view bytes) = 0;
  // fdatasync: data and the metadata needed to read it are durable on return. After a failure the
  // state of the file is unknown: the caller must end the process, never retry (fsyncgate).
  virtual absl::Status sync_data() = 0;
  // fsync.
  virtual absl::Status sync_all() = 0;
  // Later reads come from the disk as far as nothing waits to be written to it: after a failed sync
  // of an earlier process the system holds bytes, and takes them for written, that the disk never
  // got. Advisory.
  virtual void forget_cached() {}
  // Frees the space of a range that nobody reads again. Advisory.
  virtual void punch_hole(uint64_t /*offset*/, uint64_t /*size*/) {}
  virtual absl::Status truncate(uint64_t size) = 0;
  // Reserves [0, size) so that later writes change no metadata; the new bytes read as zero.
  virtual absl::Status allocate(uint64_t size) = 0;
  virtual absl::StatusOr<uint64_t> size() = 0;
  // Whether a part of the file has no space on the disk, as after allocate() on a file system that
  // cannot reserve any.
  virtual bool lacks_space() { return false; }
  // From this offset on, the file has only holes and reserved space, which read as zeros. None if
  // the file system does not tell.
  virtual std::optional<uint64_t> data_end() { return std::nullopt; }
  // How many names the file has left (st_nlink).
  virtual absl::StatusOr<uint64_t> names() = 0;
  // Whether another handle or mapping of the file exists, in any process. Handles that cannot read
  // (O_PATH) do not count. Unknown for a file of another user, or on a network file system.
  enum class OtherHandles : uint8_t { kNone, kSome, kUnknown };
  virtual OtherHandles other_handles() { return OtherHandles::kUnknown; }
  bool is_only_handle() { return other_handles() == OtherHandles::kNone; }
  // Takes a lock, which is held until close. Does not wait: EWOULDBLOCK when another handle holds
  // it. A file that was opened to be read gets a shared lock where the system gives no other for
  // it: OFD always, flock on NFS.
  virtual absl::Status lock(LockKind kind) = 0;
};

// Shortens a file in steps: freeing a gigabyte at once (ext4 with online discard: 100 ms) holds up
// the syncs of other files.
absl::Status truncate_in_steps(File& file, uint64_t size);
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
  virtual absl::StatusOr<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                                     uint32_t permissions) = 0;
  // OK if the folder is there.
  virtual absl::Status make_dir(const std::string& path, uint32_t permissions) = 0;
  // Names (not paths) of the entries, sorted bytewise, without "." and "..".
  virtual absl::StatusOr<std::vector<std::string>> list(const std::string& path) = 0;
  virtual absl::Status rename(const std::string& from, const std::string& to) = 0;
  virtual absl::Status remove(const std::string& path) = 0;  // file or empty folder
  virtual bool exists(const std::string& path) = 0;
  // What a path leads to. Unlike open(), it needs no permission to read and does not wait at a
  // FIFO.
  virtual absl::StatusOr<FileInfo> stat(const std::string& path) = 0;
  // fsync of a folder: entries created, renamed and removed in it are durable on return.
  virtual absl::Status sync_dir(const std::string& path) = 0;
  // The file system that a path is on, by a number that no other has.
  virtual absl::StatusOr<uint64_t> device(const std::string& path) = 0;
  // What this process may still write there; kUnlimitedBytes if the file system reports no size.
  static constexpr uint64_t kUnlimitedBytes = uint64_t{1} << 60;
  virtual absl::StatusOr<uint64_t> free_bytes(const std::string& path) = 0;
  // The one path without links, "." and ".." of what is there or would be made there.
  virtual absl::StatusOr<std::string> resolve(const std::string& path) = 0;
  // Who may do what, as chmod has it.
  virtual absl::StatusOr<uint32_t> permissions(const std::string& path) = 0;
  virtual absl::Status set_permissions(const std::string& path, uint32_t bits) = 0;
};

// The folder that has the path's last name: "/a" of "/a/b" and "/a/b/", "." of "b".
std::string folder_of(std::string_view path);
// Like mkdir -p with mode 0700. The name of every folder on the way is durable in the one above,
// also of those that were there; but not where that is closed to this user or cannot be written:
// then somebody else made what is in it.
absl::Status make_folders(FileSystem& files, const std::string& path);
// Opens a file to lock it: for writing too, if that is allowed, since not every system gives an
// exclusive lock for a file that is only read.
absl::StatusOr<std::unique_ptr<File>> open_to_lock(FileSystem& files, const std::string& path);

}  // namespace keelson::base
