// In the place of shim/main's own choice: gRPC C++ answers the clients. Plaintext only, no HTTP.
#include "shim/main/make_server.h"

#include <string>
#include <utility>
#include <vector>

#include "tests/support/grpc_mount.h"

namespace keelson::main {

namespace {
// A mount serves from its construction, so the addresses are kept until start().
class GrpcFrontEnd : public transport::Server {
 public:
  GrpcFrontEnd(const transport::MethodTable& methods, base::Clock& clock)
      : methods_(methods), clock_(clock) {}

  std::string listen(const transport::Listen& listen, const transport::TlsOptions&) override {
    if (listen.tls || !listen.unix_path.empty())
      return "the gRPC front end serves plaintext TCP only";
    std::string host = listen.host.empty() ? "0.0.0.0" : listen.host;
    addresses_.push_back(host + ":" + std::to_string(listen.port));
    ports_.push_back(listen.port);
    return "";
  }
  std::vector<uint16_t> ports() const override { return ports_; }
  void start() override {
    for (const std::string& address : addresses_) {
      tests::GrpcMountOptions options;
      options.address = address;
      mounts_.push_back(tests::GrpcMount::start(methods_, clock_, std::move(options)));
    }
  }
  void drain(base::Duration) override { mounts_.clear(); }

 private:
  const transport::MethodTable& methods_;
  base::Clock& clock_;
  std::vector<std::string> addresses_;
  std::vector<uint16_t> ports_;
  std::vector<std::unique_ptr<tests::GrpcMount>> mounts_;
};
}  // namespace

std::unique_ptr<transport::Server> make_client_server(const Startup&, const Runtime& runtime,
                                                      const transport::MethodTable& methods,
                                                      const http::Handlers&) {
  return std::make_unique<GrpcFrontEnd>(methods, runtime.clock);
}

}  // namespace keelson::main
