// Runs a command whose fsync and fdatasync calls each wait for a random time first (conditions.go).
// seccomp hands them to a child process, which works for Go programs too, unlike a preloaded library.
// usage: uneven_syncs FILE COMMAND...    FILE holds "MEDIAN_MS P99_MS", and may be replaced at any time.
// A static server loads no library, so this also applies the rule file that KEELSON_STATIC_DISK_RULE names.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "disk_rule.inc"

enum { kConcurrentCalls = 32, kRereadMs = 50 };
static int listener;
static const char* delay_file;
static const char* rule_file;

static double uniform(void) { return (random() + 1.0) / (RAND_MAX + 2.0); }

static double delay_ms(double normal) {
  FILE* file = fopen(delay_file, "r");
  if (!file) return 0;
  double median_ms, p99_ms;
  const int fields = fscanf(file, "%lf %lf", &median_ms, &p99_ms);
  fclose(file);
  return fields == 2 && median_ms > 0 ? median_ms * pow(p99_ms / median_ms, normal / 2.326) : 0;
}

// Log-normal, by the Box-Muller transform.
static void wait_randomly(void) {
  const double normal = sqrt(-2 * log(uniform())) * cos(2 * M_PI * uniform());
  for (double waited = 0, left; (left = delay_ms(normal) - waited) > 0; waited += kRereadMs) {
    usleep(1000 * fmin(left, kRereadMs));
  }
}

static void* delay_syncs(void* unused) {
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) continue;
    const int is_read = call.data.nr == SYS_pread64;
    if (!is_read) wait_randomly();
    char thread[16];
    snprintf(thread, sizeof thread, "%u", call.pid);
    const int error = apply_disk_rule(rule_file, is_read ? "read" : "sync", thread, call.data.args[0]);
    struct seccomp_notif_resp response = {
        .id = call.id, .error = -error, .flags = error ? 0 : SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  }
  return unused;
}

static int intercept_syncs(void) {
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pread64, rule_file ? 3 : 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  // A real sync is not interrupted by a signal either. That needs Linux 5.19.
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                 SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
                     SECCOMP_FILTER_FLAG_SPEC_ALLOW,
                 &filter);
}

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  delay_file = argv[1];
  const pid_t command = getpid();
  rule_file = getenv("KEELSON_STATIC_DISK_RULE");
  listener = intercept_syncs();
  // A process has one listener. An outer run of this program has it, and knows the rule file too.
  if (listener < 0 && errno == EBUSY && rule_file) execvp(argv[2], argv + 2);
  const pid_t child = listener < 0 ? -1 : fork();
  if (child != 0) {
    if (child > 0) execvp(argv[2], argv + 2);
    perror("uneven_syncs");
    return 1;
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != command) return 0;
  srandom(command);
  pthread_t thread;
  for (int i = 1; i < kConcurrentCalls; ++i) pthread_create(&thread, NULL, delay_syncs, NULL);
  delay_syncs(NULL);
}
