// A file system in memory that forgets: at a crash, what was not synced is dropped, kept or torn,
// sector by sector and name by name, as a seed decides. It also fails or dies at the n-th
// operation.
//
// The model: a sector of 512 bytes is written wholly or not at all; file content and size are safe
// after sync_data() or sync_all(), whose failure drops what waited: it is read back, taken for
// written, and gone at a crash, as on Linux; names (created, renamed, removed) after sync_dir() of
// their folder, and until then a crash keeps some first part of the folder's changes. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <vector>

#include "api/base/file.h"

namespace keelson::tests {

class SimDisk : public base::FileSystem {
 public:
  explicit SimDisk(uint64_t seed);
  ~SimDisk() override;

  // The `n`-th changing operation from now on (1: the next) and all behind it fail with EIO, until
  // crash() or kill(). The operation itself may have happened or not. 0: never.
  void die_after(uint64_t n);
  bool dead() const;
  // The `n`-th sync from now on fails with EIO, once.
  void fail_sync_after(uint64_t n);
  // The next `count` reads fail with EIO.
  void fail_reads(uint64_t count);
  // Bytes of all files together; more is ENOSPC, for which a file still grows as far as it can.
  void set_capacity(uint64_t bytes);
  // From now on a write needs room on the disk for all its bytes, also where the file has some
  // already: what is there is not written over but replaced, so no room can be reserved.
  void copy_on_write();
  uint64_t operations() const;  // changing ones so far
  // Called at every sync, whose time it may count. Set before the disk is used.
  std::function<void()> on_sync;
  // Called with the path before each removal. Set before the disk is used.
  std::function<void(const std::string&)> on_remove;
  // As a network file system does. Set before the disk is used.
  bool hides_handles = false;
  // Its files say that allocate() has given them no space. Set before the disk is used.
  bool cannot_reserve = false;

  // The machine loses power and comes back: every open file is stale, locks are gone.
  void crash();
  // Only the process ends: locks are gone, nothing else is lost.
  void kill();

  // For tests that damage files. The path must exist.
  std::string contents(const std::string& path) const;
  void set_contents(const std::string& path, std::string bytes);

  absl::StatusOr<std::unique_ptr<base::File>> open(const std::string& path, base::OpenMode mode,
                                                   uint32_t permissions) override;
  absl::Status make_dir(const std::string& path, uint32_t permissions) override;
  absl::StatusOr<std::vector<std::string>> list(const std::string& path) override;
  absl::Status rename(const std::string& from, const std::string& to) override;
  absl::Status remove(const std::string& path) override;
  bool exists(const std::string& path) override;
  absl::Status sync_dir(const std::string& path) override;
  absl::StatusOr<uint64_t> free_bytes(const std::string& path) override;
  // There is one device, with only files and folders, no links and no permissions.
  absl::StatusOr<base::FileInfo> stat(const std::string& path) override;
  absl::StatusOr<uint64_t> device(const std::string&) override { return 0; }
  absl::StatusOr<std::string> resolve(const std::string& path) override { return path; }
  absl::StatusOr<uint32_t> permissions(const std::string&) override { return 0600; }
  absl::Status set_permissions(const std::string&, uint32_t) override { return absl::OkStatus(); }

 private:
  friend class SimFile;
  struct Node;
  using NodeRef = std::shared_ptr<Node>;
  using Names = std::map<std::string, NodeRef>;
  struct Node {
    bool folder = false;
    // Folders: the names now, those that are safe, and the states in between, oldest first.
    Names names, safe_names;
    std::vector<Names> unsynced;
    // Files: the bytes now, the safe size, and the safe bytes of every sector changed since.
    std::string bytes;
    uint64_t safe_size = 0;
    std::map<uint64_t, std::string> safe_sectors;
    // What the disk has of sectors that a failed sync dropped and nobody wrote again.
    std::map<uint64_t, std::string> lost_sectors;
    bool ofd_locked = false, flocked = false;
    int handles = 0;
  };

  // All REQUIRE mutex_.
  absl::Status change(const std::string& what);  // counts; EIO when dead
  absl::Status sync_point(const std::string& what, bool& happens);
  NodeRef find(const std::string& path) const;
  NodeRef parent(const std::string& path, std::string& name) const;
  void changed(Node& folder);
  void settle(Node& node);
  void settle_file(Node& node);
  static void forget_cached(Node& file);
  void unlock(Node& node);
  void remember(Node& file, uint64_t begin, uint64_t end);
  bool coin();
  uint64_t used(const Node& node) const;
  uint64_t room() const { return capacity_ > used_ ? capacity_ - used_ : 0; }
  absl::Status write(Node& file, uint64_t offset, std::string_view bytes, const std::string& path);
  absl::Status resize(Node& file, uint64_t size, const std::string& path);

  mutable std::mutex mutex_;
  std::mt19937_64 random_;
  NodeRef root_;
  uint64_t operations_ = 0, die_at_ = 0, syncs_ = 0, fail_sync_at_ = 0, failing_reads_ = 0;
  uint64_t capacity_ = UINT64_MAX, used_ = 0;
  bool dead_ = false, copies_ = false;
  uint64_t life_ = 0;  // open files of an earlier life are stale
};

}  // namespace keelson::tests
