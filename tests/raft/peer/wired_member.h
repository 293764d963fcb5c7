// The network between members on real sockets, wired up for whatever node a test has.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "api/base/metrics.h"
#include "raft/peer/info_handler.h"
#include "raft/peer/peer_network.h"
#include "shim/os/system.h"
#include "shim/transport/server.h"
#include "tests/support/quiet_logger.h"

namespace keelson::peer {

// Says of its cluster what a test has put there.
struct TestView final : ClusterView {
  std::string members_json() override { return "[]"; }
  std::string cluster_version() override { return version; }
  std::string storage_version() override { return version; }
  void downgrade(base::Done<Downgrade> done) override { std::move(done)(state); }
  std::string version;
  Downgrade state;
};

// With a certificate the members speak TLS, and each proves who it is.
struct WiredTls {
  std::string cert_file, key_file, ca_file;
};

class WiredMember {
 public:
  // Listens on 127.0.0.1; `port` 0 picks a free one. The identity's URL is set here.
  explicit WiredMember(Identity identity, uint16_t port = 0, WiredTls tls = {})
      : id_(identity.self), tls_(std::move(tls)) {
    server_ = transport::Server::make(
        {.io_threads = 1},
        {methods_, info_handler({identity.cluster, view, clock}, nullptr), threads, clock, logger,
         metrics, [this](const base::HttpRequest& head) { return routes_(head); }});
    transport::Listen listen;
    listen.host = "127.0.0.1";
    listen.port = port;
    listen.tls = !tls_.cert_file.empty();
    transport::TlsOptions options;
    options.cert_file = tls_.cert_file;
    options.key_file = tls_.key_file;
    options.trusted_ca_file = tls_.ca_file;
    options.client_cert_auth = true;
    EXPECT_EQ(server_->listen(listen, options), "");
    identity.peer_urls = {url()};
    network_ = std::make_unique<PeerNetwork>(PeerOptions{std::move(identity)},
                                             PeerDependencies{threads, clock, logger, metrics});
    routes_ = network_->routes();
  }
  // REQUIRES: stop() if start() was called.
  ~WiredMember() = default;

  void start(node::Inbound& node) {
    std::string error;
    client_ = server_->http_client(
        {{tls_.ca_file, tls_.cert_file, tls_.key_file}, std::chrono::seconds(4)}, error);
    ASSERT_NE(client_, nullptr) << error;
    network_->start(*client_, node);
    server_->start();
  }
  // The node is told nothing more.
  void stop() {
    network_->stop();
    client_.reset();
    server_.reset();
  }

  MemberId id() const { return id_; }
  uint16_t port() const { return server_->ports()[0]; }
  std::string url() const {
    return (tls_.cert_file.empty() ? "http" : "https") + ("://127.0.0.1:" + std::to_string(port()));
  }
  PeerNetwork& network() { return *network_; }
  base::HttpClient& client() { return *client_; }

  os::SystemClock clock;
  os::SystemThreads threads;
  TestView view;
  tests::QuietLogger logger;
  base::Registry metrics;

 private:
  const MemberId id_;
  const WiredTls tls_;
  transport::MethodTable methods_;
  base::HttpStreamRoutes routes_;
  std::unique_ptr<PeerNetwork> network_;
  std::unique_ptr<transport::Server> server_;
  std::unique_ptr<base::HttpClient> client_;
};

}  // namespace keelson::peer
