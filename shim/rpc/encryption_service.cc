#include "shim/rpc/encryption_service.h"

#include <utility>

#include "api/proto/encryption.pb.h"
#include "shim/rpc/admin_method.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/typed_method.h"

namespace keelson::rpc {

namespace {

using model::EncryptionReport;
using transport::CallPtr;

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
  response.set_disabled(!report.enabled);
  response.set_pending_reason(report.pending_reason);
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

}  // namespace

void add_encryption_methods(transport::MethodTable& table, ServiceContext& context,
                            model::Encryption& encryption) {
  add_admin_method<EncryptionStatusRequest>(
      table, context, "/keelson.Encryption/Status",
      [&encryption](CallPtr call, const auto&) { encryption.report(respond_to(std::move(call))); });
  add_admin_method<EncryptionStatusRequest>(
      table, context, "/keelson.Encryption/Verify",
      [&encryption](CallPtr call, const auto&) { encryption.verify(respond_to(std::move(call))); });
  add_admin_method<EncryptionRotateRequest>(
      table, context, "/keelson.Encryption/Rotate", [&encryption](CallPtr call, const auto&) {
        encryption.rotate([call = std::move(call)](const absl::Status& rotated) {
          if (!rotated.ok()) return fail_with(*call, rotated);
          respond(*call, EncryptionRotateResponse());
        });
      });
}

}  // namespace keelson::rpc
