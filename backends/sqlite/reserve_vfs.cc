#include "backends/sqlite/reserve_vfs.h"

#include "absl/strings/str_format.h"
#include "api/base/check.h"

namespace keelson::sqlite {

namespace {

int call_with_reserve(Reserve& reserve, bool wal, int full, absl::FunctionRef<int()> call) {
  int code = call();
  if (code == full) reserve.spend(wal, [&] { return (code = call()) != full; });
  return code;
}

}  // namespace

ReserveVfs::ReserveVfs(Reserve& reserve)
    : reserve_(reserve),
      name_(absl::StrFormat("keelson-%p", this)),
      real_(sqlite3_vfs_find(nullptr)),
      vfs_{*real_, this} {
  vfs_.zName = name();
  vfs_.xOpen = open;
  const int code = sqlite3_vfs_register(&vfs_, 0);
  KEELSON_CHECK(code == SQLITE_OK, "SQLite is initialized");
}

ReserveVfs::~ReserveVfs() {
  sqlite3_vfs_unregister(&vfs_);
}

int ReserveVfs::open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                     int* result) {
  ReserveVfs& self = *static_cast<Vfs*>(vfs)->owner;
  const int code = self.real_->xOpen(self.real_, path, file, flags, result);
  // Temporary files may be on another volume.
  if (code != SQLITE_OK || (flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)) == 0) return code;
  Methods methods{*file->pMethods, file->pMethods, &self.reserve_, (flags & SQLITE_OPEN_WAL) != 0};
  methods.xWrite = write;
  if (methods.xShmMap != nullptr) methods.xShmMap = map_index;
  const base::Lock lock(self.mutex_);
  file->pMethods = &self.methods_.try_emplace({methods.real, methods.wal}, methods).first->second;
  return code;
}

int ReserveVfs::write(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  const auto& methods = *static_cast<const Methods*>(file->pMethods);
  return call_with_reserve(*methods.reserve, methods.wal, SQLITE_FULL,
                           [&] { return methods.real->xWrite(file, bytes, size, offset); });
}

int ReserveVfs::map_index(sqlite3_file* file, int region, int size, int extend,
                          void volatile** out) {
  const auto& methods = *static_cast<const Methods*>(file->pMethods);
  return call_with_reserve(*methods.reserve, false, SQLITE_IOERR_SHMSIZE,
                           [&] { return methods.real->xShmMap(file, region, size, extend, out); });
}

}  // namespace keelson::sqlite
