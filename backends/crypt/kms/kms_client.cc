#include "backends/crypt/kms/kms_client.h"

#include "api/base/bytes.h"
#include "api/base/grpc_code.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

// Names a request in the logs of both sides.
std::string draw_uid() {
  char bytes[16];
  random_bytes(bytes, sizeof bytes);
  return base::hex_bytes({bytes, sizeof bytes});
}

bool passes(const KmsEnd& end) {
  using base::grpc::Code;
  return end.kind == KmsEnd::Kind::kLost || end.code == Code::kUnavailable ||
         end.code == Code::kDeadlineExceeded;
}

bool reports_unhealthy(std::string_view status) {
  constexpr uint32_t kHealthz = 2;
  std::string_view healthz;
  base::wire::Reader reader(status);
  while (reader.next()) {
    if (reader.field() == kHealthz) healthz = reader.bytes();
  }
  return reader.ok() && healthz != "ok";
}

}  // namespace

KmsFault KmsClient::wrong(const char* method, const std::string& why) const {
  return {"the KMS plugin " + plugin_.name + " gave a bad answer to " + method + ": " + why, false};
}

KmsFault KmsClient::call(const char* method, const std::string& request,
                         std::string& answer) const {
  const KmsEnd end = line_->call(plugin_, method, request, answer);
  if (end.kind == KmsEnd::Kind::kDone) return {};
  return {"the KMS plugin " + plugin_.name + " fails at " + method + ": " + end.text, passes(end)};
}

KmsFault KmsClient::status(std::string& key_id) const {
  std::string answer;
  KmsFault fault = call("Status", "", answer);
  fault.unhealthy = !fault.ok();
  if (!fault.ok()) return fault;
  const std::string why = read_status(answer, key_id);
  if (why.empty()) return fault;
  key_id.clear();
  fault = wrong("Status", why);
  fault.unhealthy = reports_unhealthy(answer);
  return fault;
}

KmsFault KmsClient::encrypt(std::string_view plain, KmsSealed& out) const {
  Wiped request;
  std::string answer;
  write_encrypt(plain, draw_uid(), request.text);
  KmsFault fault = call("Encrypt", request.text, answer);
  if (!fault.ok()) return fault;
  const std::string why = read_sealed(answer, out);
  return why.empty() ? KmsFault() : wrong("Encrypt", why);
}

KmsFault KmsClient::decrypt(const KmsSealed& sealed, Wiped& plain) const {
  Wiped answer;
  KmsFault fault = call("Decrypt", write_decrypt(sealed, draw_uid()), answer.text);
  if (!fault.ok()) return fault;
  return read_plain(answer.text, plain.text) ? KmsFault()
                                             : wrong("Decrypt", "it is no protobuf message");
}

}  // namespace keelson::crypt
