#include "shim/client/kms_connector.h"

#include <grpcpp/channel.h>

#include "api/proto/kms.grpc.pb.h"
#include "shim/client/connection.h"

namespace keelson::client {

template <class Rpc>
absl::Status KmsConnector::call(const crypt::Provider& plugin, const Rpc& rpc) {
  if (const absl::Status disabled = disable_core_dumps_(); !disabled.ok()) {
    return absl::FailedPreconditionError(
        "refusing to call " + plugin.socket +
        " while a core dump could expose keys: " + base::error_text(disabled));
  }
  Target target;
  target.unix_path = plugin.socket;
  base::Lock lock(call_mutex_);
  KEELSON_ASSIGN_OR_RETURN(const auto connection, Connection::open(target, plugin.timeout));
  v2::KeyManagementService::Stub stub(connection->channel());
  set_in_flight(connection.get());
  absl::Status result =
      connection->call([&](grpc::ClientContext* context) { return rpc(stub, context); });
  set_in_flight(nullptr);
  return result;
}

absl::Status KmsConnector::status(const crypt::Provider& plugin, v2::StatusResponse& response) {
  return call(plugin, [&](auto& stub, auto* context) {
    return stub.Status(context, v2::StatusRequest(), &response);
  });
}

absl::Status KmsConnector::encrypt(const crypt::Provider& plugin, const v2::EncryptRequest& request,
                                   v2::EncryptResponse& response) {
  return call(plugin,
              [&](auto& stub, auto* context) { return stub.Encrypt(context, request, &response); });
}

absl::Status KmsConnector::decrypt(const crypt::Provider& plugin, const v2::DecryptRequest& request,
                                   v2::DecryptResponse& response) {
  return call(plugin,
              [&](auto& stub, auto* context) { return stub.Decrypt(context, request, &response); });
}

void KmsConnector::set_in_flight(Connection* connection) {
  base::Lock lock(mutex_);
  in_flight_ = connection;
  if (shut_down_ && in_flight_ != nullptr) in_flight_->shut();
}

void KmsConnector::shutdown() {
  base::Lock lock(mutex_);
  shut_down_ = true;
  if (in_flight_ != nullptr) in_flight_->shut();
}

}  // namespace keelson::client
