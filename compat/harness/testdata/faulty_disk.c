// Preloaded into a server, this delays or fails its reads and syncs while a rule file exists (faulty_disk.go).
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>

#include "disk_rule.inc"

static int fails(const char* call, int fd) {
  const int error = apply_disk_rule(getenv("KEELSON_DISK_RULE"), call, "self", fd);
  if (error != 0) errno = error;
  return error != 0;
}

ssize_t pread(int fd, void* to, size_t size, off_t at) {
  return fails("read", fd) ? -1 : syscall(SYS_pread64, fd, to, size, at);
}
ssize_t pread64(int fd, void* to, size_t size, off64_t at) { return pread(fd, to, size, at); }
int fdatasync(int fd) { return fails("sync", fd) ? -1 : syscall(SYS_fdatasync, fd); }
int fsync(int fd) { return fails("sync", fd) ? -1 : syscall(SYS_fsync, fd); }
