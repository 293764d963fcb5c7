#include "shim/rpc/encryption_service.h"

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "api/base/status.h"
#include "api/proto/encryption.pb.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {

using model::EncryptionReport;
using transport::CallPtr;

void fail_with(transport::Call& call, const absl::Status& error) {
  call.finish({model::Code::kFailedPrecondition, "keelson: " + base::error_text(error)});
}

EncryptionStatusResponse to_response(const EncryptionReport& report) {
  EncryptionStatusResponse response;
  for (const EncryptionReport::Seed& seed : report.seeds) {
    EncryptionStatusResponse::Seed& out = *response.add_seeds();
    out.set_id(seed.id);
    out.set_key_name(seed.key);
    out.set_created_ms(seed.created_ms);
    out.set_active(seed.writes);
    out.set_values(seed.values);
    out.set_value_bytes(seed.bytes);
  }
  response.set_plaintext_values(report.plain_values);
  response.set_plaintext_bytes(report.plain_bytes);
  response.set_revision(report.revision);
  response.set_matches_config(report.matches_config);
  response.set_warning(report.warning);
  response.set_exposed_values(report.exposed_values);
  return response;
}

base::Done<absl::StatusOr<EncryptionReport>> respond_to(CallPtr call) {
  return [call = std::move(call)](const absl::StatusOr<EncryptionReport>& report) {
    if (!report.ok()) return fail_with(*call, report.status());
    respond(*call, to_response(*report));
  };
}

// Whether the peer address is on loopback or a Unix socket.
bool is_local(std::string_view address) {
  return address.starts_with("127.") || address.starts_with("[::1]:") || address.starts_with('/') ||
         address.starts_with('@');
}

template <class Request>
void add_admin_method(transport::MethodTable& table, ServiceContext& context, MethodPath path,
                      std::function<void(CallPtr)> run) {
  auto handler = [run = std::move(run)](ServiceContext&, CallPtr call, const std::string& message,
                                        const auth::Identity& identity) {
    Request request;
    if (!parse_request(*call, MethodKind::kUnary, message, request)) return;
    const base::Peer& peer = call->peer();
    // A user has passed the gate as root; without auth, the connection must be a trusted one.
    if (identity.user.empty() && peer.common_name.empty() && !is_local(peer.address)) {
      return call->finish({model::Code::kPermissionDenied,
                           "keelson: encryption requests require a client certificate or a "
                           "connection over loopback or a Unix socket"});
    }
    run(std::move(call));
  };
  add_unary(table, context, path, std::move(handler));
}

}  // namespace

void add_encryption_methods(transport::MethodTable& table, ServiceContext& context,
                            model::Encryption& encryption) {
  add_admin_method<EncryptionStatusRequest>(
      table, context, "/keelson.Encryption/Status",
      [&encryption](CallPtr call) { encryption.report(respond_to(std::move(call))); });
  add_admin_method<EncryptionStatusRequest>(
      table, context, "/keelson.Encryption/Verify",
      [&encryption](CallPtr call) { encryption.verify(respond_to(std::move(call))); });
  add_admin_method<EncryptionRotateRequest>(
      table, context, "/keelson.Encryption/Rotate", [&encryption](CallPtr call) {
        encryption.rotate([call = std::move(call)](const absl::Status& rotated) {
          if (!rotated.ok()) return fail_with(*call, rotated);
          respond(*call, EncryptionRotateResponse());
        });
      });
}

}  // namespace keelson::rpc
