#include "shim/cluster/startup_client.h"

#include <string>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::cluster {

StartupClient::StartupClient(const Options& options, const base::Runtime& runtime) {
  transport::ServerOptions one_thread;
  one_thread.io_threads = 1;
  const auto nothing = [](const base::HttpRequest&, auto respond) { respond({404, {}, ""}); };
  transport_ = transport::Server::make(
      one_thread,
      {methods_, nothing, runtime.threads, runtime.clock, runtime.logger, unused_metrics_});
  std::string error;
  client_ = transport_->http_client(
      {.tls = options.peer_client_tls, .local_address = options.local_address}, error);
  status_ = base::to_status(error);
  if (client_ != nullptr) transport_->start();
}

StartupClient::~StartupClient() {
  if (client_ == nullptr) return;
  client_.reset();
  transport_->drain(base::Duration::zero());
}

base::HttpClient& StartupClient::client() {
  KEELSON_CHECK(client_ != nullptr, "status() is OK");
  return *client_;
}

}  // namespace keelson::cluster
