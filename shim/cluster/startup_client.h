// An HTTP client for requests to peers during startup, before the peer server has one: to join a
// cluster, or for the initial corruption check.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "api/base/http_client.h"
#include "api/base/runtime.h"
#include "shim/cluster/options.h"
#include "shim/transport/server.h"

namespace keelson::cluster {

// Not thread-safe. All requests have completed when the destructor returns.
class StartupClient {
 public:
  // `runtime` outlives it.
  StartupClient(const Options& options, const base::Runtime& runtime);
  ~StartupClient();
  StartupClient(const StartupClient&) = delete;
  StartupClient& operator=(const StartupClient&) = delete;

  // An error if the TLS files cannot be loaded.
  const absl::Status& status() const { return status_; }
  // REQUIRES: status() is OK.
  base::HttpClient& client();

 private:
  const transport::MethodTable methods_;  // none
  base::Registry unused_metrics_;         // so that its requests do not count as the server's
  absl::Status status_;
  std::unique_ptr<transport::Server> transport_;
  std::unique_ptr<base::HttpClient> client_;
};

}  // namespace keelson::cluster
