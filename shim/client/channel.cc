#include "shim/client/channel.h"

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "shim/transport/client/client_connection.h"

namespace keelson::main {

namespace {

class GrpcChannel final : public follow::Channel {
 public:
  explicit GrpcChannel(std::unique_ptr<transport::ClientConnection> connection)
      : connection_(std::move(connection)) {}

  follow::Outcome call(const std::string& method, std::span<const std::string> requests,
                       const follow::Take& take) override {
    using Kind = follow::Outcome::Kind;
    transport::CallEnd end = connection_->call(method, requests, take);
    const Kind kind = end.ok() ? Kind::kDone : end.answered ? Kind::kRefused : Kind::kLost;
    return {kind, end.code, std::move(end.text)};
  }
  void shut() override { connection_->shut(); }

 private:
  const std::unique_ptr<transport::ClientConnection> connection_;
};

}  // namespace

follow::Dial dial_to(const transport::ClientTarget& target) {
  return [target](base::Duration patience, std::unique_ptr<follow::Channel>& out) {
    std::unique_ptr<transport::ClientConnection> connection;
    std::string wrong = transport::ClientConnection::open(target, patience, connection);
    if (wrong.empty()) out = std::make_unique<GrpcChannel>(std::move(connection));
    return wrong;
  };
}

}  // namespace keelson::main
