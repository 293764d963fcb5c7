#include "shim/os/memory_lock.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <cerrno>

namespace keelson::os {

absl::Status lock_all_memory() {
  rlimit before{};
  if (getrlimit(RLIMIT_MEMLOCK, &before) != 0) return absl::ErrnoToStatus(errno, "getrlimit");
  // With a limit of 0, only CAP_IPC_LOCK lets the call succeed, and that overrides any limit.
  const bool unlimited = before.rlim_max == RLIM_INFINITY;
  const rlimit during{unlimited ? RLIM_INFINITY : 0, before.rlim_max};
  if (setrlimit(RLIMIT_MEMLOCK, &during) != 0) return absl::ErrnoToStatus(errno, "setrlimit");
  const int error = mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0 ? 0 : errno;
  if (!unlimited) (void)setrlimit(RLIMIT_MEMLOCK, &before);
  return absl::ErrnoToStatus(error, "mlockall");
}

}  // namespace keelson::os
