/* The first process of a pod's or a node's namespaces. It waits for SIGINT or SIGTERM. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

int main(int count, char** arguments) {
  sigset_t stop;
  int received = 0;
  /* The health check of `kubeadm upgrade` is a Job that runs this. */
  if (count > 1 && strcmp(arguments[1], "-v") == 0) return puts("Keelson's pause") == EOF;
  signal(SIGCHLD, SIG_IGN); /* the kernel then reaps the orphans that this process inherits */
  sigemptyset(&stop);
  sigaddset(&stop, SIGINT);
  sigaddset(&stop, SIGTERM);
  sigprocmask(SIG_BLOCK, &stop, NULL);
  return sigwait(&stop, &received);
}
