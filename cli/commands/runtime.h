// The clock, files, threads and logger for commands that open a store.
#pragma once

#include <memory>
#include <string>

#include "api/base/runtime.h"
#include "api/base/status.h"
#include "cli/migrate/parts.h"
#include "shim/client/kms_connector.h"
#include "shim/os/logger.h"
#include "shim/os/posix_file.h"
#include "shim/os/system.h"

namespace keelson::cli {

// Warnings go to stderr. One per process.
class Runtime {
 public:
  // Creates the logger.
  absl::Status start();
  // REQUIRES: start() succeeded.
  migrate::Parts parts() {
    return {*files_, digests_, clock_, threads_, *random_, *logger_, registry_, &kms_};
  }
  base::Runtime base() {
    return {clock_, threads_, digests_, *files_, *random_, *logger_, registry_};
  }

 private:
  os::SystemClock clock_;
  client::KmsConnector kms_;
  os::SystemThreads threads_;
  os::OpenSslDigests digests_;
  std::unique_ptr<base::FileSystem> files_ = os::make_posix_file_system();
  std::unique_ptr<base::Random> random_ = os::make_system_random();
  base::Registry registry_;
  std::unique_ptr<base::Logger> logger_;
};

// The value of an environment variable, or "".
std::string process_environment(const std::string& name);

}  // namespace keelson::cli
