// Preloaded into a server, it adds the seconds in the file CLOCK_OFFSET_FILE to the wall clock.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* out) {
  const int result = (int)syscall(SYS_clock_gettime, clock, out);
  const char* path = getenv("CLOCK_OFFSET_FILE");
  if (result != 0 || clock != CLOCK_REALTIME || path == NULL) return result;
  int64_t seconds = 0;
  const int file = open(path, O_RDONLY | O_CLOEXEC);
  if (read(file, &seconds, sizeof seconds) == sizeof seconds) out->tv_sec += seconds;
  close(file);
  return 0;
}
