#include "backends/native/startup/unfinished.h"

namespace keelson::native {

absl::Status refuse_unfinished(const std::string& data_dir, base::FileSystem& files) {
  const std::string marker = data_dir + "/" + kUnfinishedMember;
  // etcd and earlier releases ignore the marker, and may have run beside it for a long time.
  if (!files.exists(marker) || files.exists(data_dir + "/member")) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a restore or migration into data directory " + data_dir +
      " was not finished: wait for `keelson restore` or `keelson migrate`, or run it again; to "
      "start empty instead, remove " +
      marker);
}

}  // namespace keelson::native
