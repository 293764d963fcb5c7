// SQLite's default file access, except that a write which finds the volume full gets space from the
// Reserve and is repeated. So no transaction fails while the reserve lasts.
#pragma once

#include <sqlite3.h>

#include <map>
#include <string>
#include <utility>

#include "api/base/mutex.h"
#include "backends/sqlite/reserve.h"

namespace keelson::sqlite {

// Thread-safe. Outlives the connections that use it.
class ReserveVfs {
 public:
  // `reserve` outlives it.
  explicit ReserveVfs(Reserve& reserve);
  ~ReserveVfs();
  ReserveVfs(const ReserveVfs&) = delete;
  ReserveVfs& operator=(const ReserveVfs&) = delete;

  // For sqlite3_open_v2().
  const char* name() const { return name_.c_str(); }

 private:
  // SQLite passes pointers to the bases.
  struct Vfs : sqlite3_vfs {
    ReserveVfs* owner;
  };
  struct Methods : sqlite3_io_methods {
    const sqlite3_io_methods* real;
    Reserve* reserve;
    bool wal;
  };

  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags, int* result);
  static int write(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset);
  static int map_index(sqlite3_file* file, int region, int size, int extend, void volatile** out);

  Reserve& reserve_;
  const std::string name_;
  sqlite3_vfs* const real_;
  Vfs vfs_;
  base::Mutex mutex_;
  std::map<std::pair<const sqlite3_io_methods*, bool>, Methods> methods_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::sqlite
