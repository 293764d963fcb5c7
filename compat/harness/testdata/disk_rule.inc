// Applies the rule file of a DiskFault (faulty_disk.go) to one system call. It uses no function
// that is replaced or intercepted for that.
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int path_contains(const char* process, int fd, const char* part) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/%s/fd/%d", process, fd);
  return syscall(SYS_readlinkat, AT_FDCWD, link, path, sizeof path - 1) > 0 && strstr(path, part);
}

// Waits as the rule in `file` says, and returns the call's error or 0. `process` is its name in
// /proc.
static int apply_disk_rule(const char* file, const char* call, const char* process, int fd) {
  int rule = file ? syscall(SYS_openat, AT_FDCWD, file, O_RDONLY | O_CLOEXEC) : -1;
  if (rule < 0) return 0;
  char text[256] = {0}, name[16], part[128];
  syscall(SYS_read, rule, text, sizeof text - 1);
  syscall(SYS_close, rule);
  int delay_ms, error, once;
  if (sscanf(text, "%15s %127s %d %d %d", name, part, &delay_ms, &error, &once) != 5) return 0;
  if (strcmp(name, call) != 0 || !path_contains(process, fd, part)) return 0;
  if (once && unlink(file) != 0) return 0;
  for (; delay_ms > 0 && (once || access(file, F_OK) == 0); delay_ms -= 10) usleep(10000);
  return error;
}
