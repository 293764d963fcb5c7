// Calls KMS v2 plugins with gRPC.
#pragma once

#include <functional>
#include <utility>

#include "api/base/mutex.h"
#include "backends/storage/crypt/kms/kms_connection.h"
#include "shim/os/process.h"

namespace keelson::client {

class Connection;

// Thread-safe; calls run one at a time. Each has its own connection: there is about one call a
// minute, and a restarted plugin is found at once. Construction does not initialise gRPC.
//
// gRPC does not wipe its buffers, so DEK seeds stay in freed memory. Every call therefore first
// makes the process non-dumpable, and fails with FailedPrecondition if it cannot.
class KmsConnector final : public crypt::KmsConnection {
 public:
  KmsConnector() = default;
  // For tests.
  explicit KmsConnector(std::function<absl::Status()> disable_core_dumps)
      : disable_core_dumps_(std::move(disable_core_dumps)) {}

  absl::Status status(const crypt::Provider& plugin, v2::StatusResponse& response) override;
  absl::Status encrypt(const crypt::Provider& plugin, const v2::EncryptRequest& request,
                       v2::EncryptResponse& response) override;
  absl::Status decrypt(const crypt::Provider& plugin, const v2::DecryptRequest& request,
                       v2::DecryptResponse& response) override;
  void shutdown() override;

 private:
  template <class Rpc>
  absl::Status call(const crypt::Provider& plugin, const Rpc& rpc);
  void set_in_flight(Connection* connection);

  const std::function<absl::Status()> disable_core_dumps_ = os::disable_core_dumps;
  base::Mutex call_mutex_;  // held for a whole call; taken before mutex_
  base::Mutex mutex_;
  Connection* in_flight_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool shut_down_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::client
