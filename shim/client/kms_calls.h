// How the process calls KMS plugins.
#pragma once

#include <memory>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/crypt/kms/kms_connection.h"
#include "shim/transport/client/client_connection.h"

namespace keelson::main {

// Each call has a connection of its own: there is one a minute, and a plugin that was started anew
// is found at once. One call at a time; the others wait.
class KmsCalls final : public crypt::KmsLine {
 public:
  explicit KmsCalls(const base::Clock& clock) : clock_(clock) {}

  crypt::KmsEnd call(const crypt::Provider& plugin, const std::string& method,
                     const std::string& request, std::string& answer) override;
  void shut() override;

 private:
  const base::Clock& clock_;
  base::Mutex turn_;
  base::Mutex mutex_;
  std::unique_ptr<transport::ClientConnection> under_way_ ABSL_GUARDED_BY(mutex_);
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::main
