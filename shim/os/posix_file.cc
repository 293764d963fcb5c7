#include "shim/os/posix_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "api/base/status.h"

namespace keelson::os {

namespace {
constexpr off_t kFarByteOffset = off_t{1} << 62;

// A quota that is used up is a full disk: callers know one of them.
absl::Status failed(const char* call, const std::string& path, int code = errno) {
  if (code == EDQUOT) code = ENOSPC;
  return base::io_error(code, std::string(call) + " " + path);
}

// Repeats a system call that a signal interrupted.
template <class Call>
auto uninterrupted(Call call) {
  auto result = call();
  while (result == -1 && errno == EINTR) result = call();
  return result;
}

class PosixFile : public base::File {
 public:
  PosixFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~PosixFile() override { ::close(fd_); }

  absl::Status read_at(uint64_t offset, size_t size, std::string& out) override {
    out.resize(size);
    size_t done = 0;
    while (done < size) {
      ssize_t n = uninterrupted([&] {
        return ::pread(fd_, out.data() + done, size - done, static_cast<off_t>(offset + done));
      });
      if (n < 0) return failed("pread", path_);
      if (n == 0) break;
      done += static_cast<size_t>(n);
    }
    out.resize(done);
    return absl::OkStatus();
  }

  bool read_cached(uint64_t offset, size_t size, std::string& out) override {
    out.resize(size);
    const iovec buffer{out.data(), size};
    return ::preadv2(fd_, &buffer, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
           static_cast<ssize_t>(size);
  }

  // O_DIRECT needs a handle of its own, since other threads read unaligned ranges from this one.
  absl::Status read_uncached(uint64_t offset, size_t size, std::string& out) override {
    constexpr size_t kAlignment = 4096;
    const std::string link = "/proc/self/fd/" + std::to_string(fd_);
    const int direct = ::open(link.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (direct < 0) return read_at(offset, size, out);
    const PosixFile closes(direct, path_);
    out.resize(size + kAlignment);
    const size_t skip = kAlignment - reinterpret_cast<uintptr_t>(out.data()) % kAlignment;
    const ssize_t count = uninterrupted(
        [&] { return ::pread(direct, out.data() + skip, size, static_cast<off_t>(offset)); });
    if (count < 0) return errno == EINVAL ? read_at(offset, size, out) : failed("pread", path_);
    out.erase(0, skip).resize(static_cast<size_t>(count));
    return absl::OkStatus();
  }

  absl::Status write_at(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      ssize_t n = uninterrupted(
          [&] { return ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset)); });
      if (n < 0) return failed("pwrite", path_);
      bytes.remove_prefix(static_cast<size_t>(n));
      offset += static_cast<uint64_t>(n);
    }
    return absl::OkStatus();
  }

  // EINTR is retried: the sync had not begun. Any other failure is the caller's to treat as final.
  absl::Status sync_data() override {
    return uninterrupted([&] { return ::fdatasync(fd_); }) == 0 ? absl::OkStatus()
                                                                : failed("fdatasync", path_);
  }
  absl::Status sync_all() override {
    return uninterrupted([&] { return ::fsync(fd_); }) == 0 ? absl::OkStatus()
                                                            : failed("fsync", path_);
  }
  void prefetch(uint64_t offset, size_t size) override {
    (void)::posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(size),
                          POSIX_FADV_WILLNEED);
  }
  void forget_cached() override { (void)::posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED); }
  void punch_hole(uint64_t offset, uint64_t size) override {
    (void)::fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
                      static_cast<off_t>(size));
  }
  absl::Status truncate(uint64_t size) override {
    return uninterrupted([&] { return ::ftruncate(fd_, static_cast<off_t>(size)); }) == 0
               ? absl::OkStatus()
               : failed("ftruncate", path_);
  }

  // A file system without fallocate is left as it is: reservation is an optimisation there, and a
  // full disk shows at the write.
  absl::Status allocate(uint64_t size) override {
    if (uninterrupted([&] { return ::fallocate(fd_, 0, 0, static_cast<off_t>(size)); }) == 0) {
      return absl::OkStatus();
    }
    if (errno == EOPNOTSUPP || errno == ENOSYS) return truncate(size);
    return failed("fallocate", path_);
  }

  absl::StatusOr<uint64_t> size() override {
    struct stat info {};
    if (::fstat(fd_, &info) != 0) return failed("fstat", path_);
    return static_cast<uint64_t>(info.st_size);
  }
  bool lacks_space() override {
    constexpr off_t kBlockBytes = 512;  // of st_blocks, on every file system
    struct stat info {};
    return ::fstat(fd_, &info) == 0 && info.st_blocks * kBlockBytes < info.st_size;
  }
  std::optional<uint64_t> data_end() override {
    for (off_t end = 0;;) {
      const off_t data = ::lseek(fd_, end, SEEK_DATA);
      if (data < 0) return errno == ENXIO ? std::optional<uint64_t>(end) : std::nullopt;
      const off_t hole = ::lseek(fd_, data, SEEK_HOLE);
      if (hole <= end) return std::nullopt;
      end = hole;
    }
  }
  absl::StatusOr<uint64_t> names() override {
    struct stat info {};
    if (::fstat(fd_, &info) != 0) return failed("fstat", path_);
    return info.st_nlink;
  }

  // Linux grants a write lease only to a file's only handle. It cannot see readers on other hosts,
  // so only local file systems count.
  OtherHandles other_handles() override {
    constexpr uint64_t kZfs = 0x2FC12FC1, kBcachefs = 0xCA451A4E;
    constexpr uint64_t kLocal[] = {EXT4_SUPER_MAGIC,
                                   XFS_SUPER_MAGIC,
                                   BTRFS_SUPER_MAGIC,
                                   F2FS_SUPER_MAGIC,
                                   TMPFS_MAGIC,
                                   OVERLAYFS_SUPER_MAGIC,
                                   kZfs,
                                   kBcachefs};
    struct statfs info {};
    // An open() during the lease signals its holder, by default with the fatal SIGIO.
    if (::fstatfs(fd_, &info) != 0 ||
        std::ranges::count(kLocal, static_cast<uint32_t>(info.f_type)) == 0 ||
        ::fcntl(fd_, F_SETSIG, SIGURG) != 0) {
      return OtherHandles::kUnknown;
    }
    if (::fcntl(fd_, F_SETLEASE, F_WRLCK) != 0)
      return errno == EAGAIN ? OtherHandles::kSome : OtherHandles::kUnknown;
    return ::fcntl(fd_, F_SETLEASE, F_UNLCK) == 0 ? OtherHandles::kNone : OtherHandles::kUnknown;
  }

  absl::Status lock(base::LockKind kind) override {
    switch (kind) {
      case base::LockKind::kOfd:
        return lock_bytes(0, 0);
      case base::LockKind::kFarByte:
        return lock_bytes(kFarByteOffset, 1);
      case base::LockKind::kFlock:
        return lock_flock();
      case base::LockKind::kSharedFlock:
        return lock_shared();
    }
    return failed("lock", path_, EINVAL);
  }

 private:
  absl::Status lock_flock() {
    if (::flock(fd_, LOCK_EX | LOCK_NB) == 0) return absl::OkStatus();
    return errno == EBADF ? lock_shared() : failed("flock", path_);
  }
  absl::Status lock_shared() {
    return ::flock(fd_, LOCK_SH | LOCK_NB) == 0 ? absl::OkStatus() : failed("flock", path_);
  }

  // As etcd: an open-file-description lock, flock where the kernel has none. A size of 0 is all
  // there is and will be.
  absl::Status lock_bytes(off_t start, off_t size) {
    struct flock lock {};
    lock.l_type = F_WRLCK;
    lock.l_whence = SEEK_SET;
    lock.l_start = start;
    lock.l_len = size;
    if (::fcntl(fd_, F_OFD_SETLK, &lock) == 0) return absl::OkStatus();
    if (errno == EINVAL) return lock_flock();
    if (errno == EBADF) {  // open for reading only
      lock.l_type = F_RDLCK;
      if (::fcntl(fd_, F_OFD_SETLK, &lock) == 0) return absl::OkStatus();
    }
    int code = errno == EACCES || errno == EAGAIN ? EWOULDBLOCK : errno;
    return failed("lock", path_, code);
  }

  int fd_;
  std::string path_;
};

int open_flags(base::OpenMode mode) {
  switch (mode) {
    case base::OpenMode::kRead:
      return O_RDONLY;
    case base::OpenMode::kReadWrite:
      return O_RDWR;
    case base::OpenMode::kCreate:
      return O_RDWR | O_CREAT | O_TRUNC;
    case base::OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
  }
  return O_RDONLY;
}

// Root in a user namespace is an ordinary user to the file system.
bool is_root_of_the_host() {
  static const bool root = [] {
    uint64_t inside = 0, outside = 0;
    std::ifstream("/proc/self/uid_map") >> inside >> outside;
    return ::geteuid() == 0 && inside == 0 && outside == 0;
  }();
  return root;
}

class PosixFileSystem : public base::FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<base::File>> open(const std::string& path, base::OpenMode mode,
                                                   uint32_t permissions) override {
    int fd = uninterrupted(
        [&] { return ::open(path.c_str(), open_flags(mode) | O_CLOEXEC, permissions); });
    if (fd < 0) return failed("open", path);
    return std::make_unique<PosixFile>(fd, path);
  }

  absl::Status make_dir(const std::string& path, uint32_t permissions) override {
    if (::mkdir(path.c_str(), permissions) == 0) return absl::OkStatus();
    int code = errno;
    struct stat info {};
    bool there = code == EEXIST && ::stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode);
    return there ? absl::OkStatus() : failed("mkdir", path, code);
  }

  absl::StatusOr<std::vector<std::string>> list(const std::string& path) override {
    std::vector<std::string> names;
    DIR* dir = ::opendir(path.c_str());
    if (dir == nullptr) return failed("opendir", path);
    errno = 0;
    while (struct dirent* entry = ::readdir(dir)) {
      std::string name = entry->d_name;
      if (name != "." && name != "..") names.push_back(std::move(name));
    }
    int code = errno;
    ::closedir(dir);
    if (code != 0) return failed("readdir", path, code);
    std::sort(names.begin(), names.end());
    return names;
  }

  absl::Status rename(const std::string& from, const std::string& to) override {
    return ::rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus() : failed("rename", from);
  }
  absl::Status remove(const std::string& path) override {
    if (::unlink(path.c_str()) == 0) return absl::OkStatus();
    if (errno == EISDIR && ::rmdir(path.c_str()) == 0) return absl::OkStatus();
    return failed("remove", path);
  }
  bool exists(const std::string& path) override { return ::access(path.c_str(), F_OK) == 0; }

  absl::StatusOr<base::FileInfo> stat(const std::string& path) override {
    using enum base::FileInfo::Kind;
    struct stat info {};
    if (::lstat(path.c_str(), &info) != 0) return failed("stat", path);
    base::FileInfo out;
    out.link = S_ISLNK(info.st_mode);
    if (out.link && ::stat(path.c_str(), &info) != 0) return failed("stat", path);
    out.kind = S_ISREG(info.st_mode) ? kFile : S_ISDIR(info.st_mode) ? kFolder : kOther;
    out.size = static_cast<uint64_t>(info.st_size);
    return out;
  }

  absl::Status sync_dir(const std::string& path) override {
    int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return failed("open", path);
    int result = uninterrupted([&] { return ::fsync(fd); });
    int code = errno;
    ::close(fd);
    return result == 0 ? absl::OkStatus() : failed("fsync", path, code);
  }

  absl::StatusOr<uint64_t> device(const std::string& path) override {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) return failed("stat", path);
    return info.st_dev;
  }
  absl::StatusOr<uint64_t> free_bytes(const std::string& path) override {
    struct statfs info {};
    if (::statfs(path.c_str(), &info) != 0) return failed("statfs", path);
    const auto block = static_cast<uint64_t>(info.f_frsize);
    uint64_t out =
        info.f_blocks == 0 ? kUnlimitedBytes : std::min(info.f_bavail * block, kUnlimitedBytes);
    // Of the blocks that ext4 reserves, it keeps this much from root too.
    constexpr uint64_t kExt4OwnBlocks = 4096;
    if (info.f_type == EXT4_SUPER_MAGIC && info.f_bfree > kExt4OwnBlocks && is_root_of_the_host())
      out = std::max(out, (info.f_bfree - kExt4OwnBlocks) * block);
    return out;
  }

  absl::StatusOr<std::string> resolve(const std::string& path) override {
    constexpr int kMostLinks = 40;  // as the kernel
    return resolve(path, kMostLinks);
  }

  absl::StatusOr<uint32_t> permissions(const std::string& path) override {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) return failed("stat", path);
    return info.st_mode & 07777;
  }
  absl::Status set_permissions(const std::string& path, uint32_t bits) override {
    return ::chmod(path.c_str(), bits) == 0 ? absl::OkStatus() : failed("chmod", path);
  }

 private:
  // realpath() wants everything to be there; of what is not, the folder is resolved, and a link to
  // it followed.
  static absl::StatusOr<std::string> resolve(const std::string& path, int links) {
    const std::unique_ptr<char, decltype(&std::free)> whole(::realpath(path.c_str(), nullptr),
                                                            &std::free);
    if (whole != nullptr) return std::string(whole.get());
    if (errno != ENOENT) return failed("realpath", path);
    const size_t slash = path.rfind('/');
    std::string folder = slash == std::string::npos ? "." : path.substr(0, slash);
    if (folder.empty()) folder = "/";
    char target[PATH_MAX];
    const ssize_t size = ::readlink(path.c_str(), target, sizeof target);
    if (size > 0) {
      if (links == 0) return failed("realpath", path, ELOOP);
      const std::string to(target, static_cast<size_t>(size));
      return resolve(to.starts_with('/') ? to : folder + "/" + to, links - 1);
    }
    if (folder == path || links == 0) return failed("realpath", path, ENOENT);
    KEELSON_ASSIGN_OR_RETURN(std::string out, resolve(folder, links - 1));
    if (out != "/") out += '/';
    out += path.substr(slash == std::string::npos ? 0 : slash + 1);
    return out;
  }
};
}  // namespace

std::unique_ptr<base::FileSystem> make_posix_file_system() {
  return std::make_unique<PosixFileSystem>();
}

bool on_tmpfs(const std::string& directory) {
  struct statfs found {};
  if (::statfs(directory.c_str(), &found) == 0) return found.f_type == TMPFS_MAGIC;
  const std::string parent = base::folder_of(directory);
  return parent != directory && on_tmpfs(parent);
}

}  // namespace keelson::os
