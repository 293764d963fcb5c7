// Preloaded into a server, this delays or fails its reads and syncs while a rule file exists (faulty_disk.go).
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int path_contains(int fd, const char* part) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return syscall(SYS_readlinkat, AT_FDCWD, link, path, sizeof path - 1) > 0 && strstr(path, part);
}

// Waits as the rule says, and returns whether the call fails.
static int fails(const char* call, int fd) {
  const char* file = getenv("KEELSON_DISK_RULE");
  int rule = file ? syscall(SYS_openat, AT_FDCWD, file, O_RDONLY | O_CLOEXEC) : -1;
  if (rule < 0) return 0;
  char text[256] = {0}, name[16], part[128];
  syscall(SYS_read, rule, text, sizeof text - 1);
  syscall(SYS_close, rule);
  int delay_ms, error, once;
  if (sscanf(text, "%15s %127s %d %d %d", name, part, &delay_ms, &error, &once) != 5) return 0;
  if (strcmp(name, call) != 0 || !path_contains(fd, part)) return 0;
  if (once && unlink(file) != 0) return 0;
  for (; delay_ms > 0 && (once || access(file, F_OK) == 0); delay_ms -= 10) usleep(10000);
  errno = error;
  return error != 0;
}

ssize_t pread(int fd, void* to, size_t size, off_t at) {
  return fails("read", fd) ? -1 : syscall(SYS_pread64, fd, to, size, at);
}
ssize_t pread64(int fd, void* to, size_t size, off64_t at) { return pread(fd, to, size, at); }
int fdatasync(int fd) { return fails("sync", fd) ? -1 : syscall(SYS_fdatasync, fd); }
int fsync(int fd) { return fails("sync", fd) ? -1 : syscall(SYS_fsync, fd); }
