#include "backends/storage/crypt/kms/kms_client.h"

#include "absl/strings/str_cat.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/proto/kms.pb.h"
#include "backends/storage/crypt/kms/kms_validation.h"

namespace keelson::crypt {
namespace {

// Identifies a request in the plugin's log.
std::string random_uid() {
  char bytes[16];
  random_bytes(bytes, sizeof bytes);
  return base::hex_bytes({bytes, sizeof bytes});
}

}  // namespace

absl::Status KmsClient::call_error(const char* method, const absl::Status& status) const {
  if (status.ok()) return status;
  const bool transient = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
  return {transient ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
          absl::StrCat(method, " call to KMS plugin ", plugin_.name,
                       " failed: ", base::error_text(status))};
}

absl::Status KmsClient::response_error(const char* method, const absl::Status& status) const {
  if (status.ok()) return status;
  return absl::InternalError(absl::StrCat("KMS plugin ", plugin_.name, " returned an invalid ",
                                          method, " response: ", status.message()));
}

absl::StatusOr<std::string> KmsClient::current_key_id() const {
  v2::StatusResponse response;
  KEELSON_RETURN_IF_ERROR(call_error("Status", connection_->status(plugin_, response)));
  const absl::Status status = validate_response(response);
  if (status.ok()) return response.key_id();
  if (response.healthz() == "ok") return response_error("Status", status);
  return absl::FailedPreconditionError(
      absl::StrCat("KMS plugin ", plugin_.name, " is unhealthy: ", status.message()));
}

absl::Status KmsClient::encrypt(std::string_view plaintext, v2::EncryptResponse& out) const {
  v2::EncryptRequest request;
  request.mutable_plaintext()->assign(plaintext);
  request.set_uid(random_uid());
  const absl::Status status = connection_->encrypt(plugin_, request, out);
  wipe(*request.mutable_plaintext());
  if (!status.ok()) return call_error("Encrypt", status);
  out.DiscardUnknownFields();  // the response is stored, and they have no size limit
  return response_error("Encrypt", validate_response(out));
}

absl::Status KmsClient::decrypt(const v2::EncryptResponse& encrypted, Wiped& plaintext) const {
  v2::DecryptRequest request;
  request.set_ciphertext(encrypted.ciphertext());
  request.set_uid(random_uid());
  request.set_key_id(encrypted.key_id());
  *request.mutable_annotations() = encrypted.annotations();
  v2::DecryptResponse response;
  const absl::Status status = connection_->decrypt(plugin_, request, response);
  if (status.ok()) plaintext.text.swap(*response.mutable_plaintext());
  wipe(*response.mutable_plaintext());
  return call_error("Decrypt", status);
}

}  // namespace keelson::crypt
