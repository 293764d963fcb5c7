#include "shim/rpc/encryption_service.h"

#include <functional>
#include <string>
#include <utility>

#include "api/base/wire.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {

namespace wire = base::wire;
using model::EncryptionReport;
using transport::CallPtr;

constexpr int kFailedPrecondition = static_cast<int>(base::grpc::Code::kFailedPrecondition),
              kDenied = static_cast<int>(base::grpc::Code::kPermissionDenied);

std::string encode(const EncryptionReport& report) {
  std::string out;
  for (const EncryptionReport::Seed& seed : report.seeds) {
    std::string one;
    wire::append_uint(one, 1, seed.id);
    wire::append_bytes(one, 2, seed.key);
    wire::append_int(one, 3, seed.made_ms);
    wire::append_bool(one, 4, seed.writes);
    wire::append_int(one, 5, seed.values);
    wire::append_int(one, 6, seed.bytes);
    wire::append_message(out, 1, one);
  }
  wire::append_int(out, 2, report.plain_values);
  wire::append_int(out, 3, report.plain_bytes);
  wire::append_int(out, 4, report.revision);
  wire::append_bool(out, 5, report.conforms);
  wire::append_bytes(out, 6, report.complaint);
  wire::append_int(out, 7, report.exposed_values);
  return out;
}

bool decode_seed(std::string_view message, EncryptionReport::Seed& out) {
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.id = reader.uint();
    if (reader.field() == 2) out.key = reader.bytes();
    if (reader.field() == 3) out.made_ms = reader.integer();
    if (reader.field() == 4) out.writes = reader.boolean();
    if (reader.field() == 5) out.values = reader.integer();
    if (reader.field() == 6) out.bytes = reader.integer();
  }
  return reader.ok();
}

base::Done<model::EncryptionReply> respond_to(CallPtr call) {
  return [call = std::move(call)](const model::EncryptionReply& reply) {
    if (reply.refusal.empty()) return answer_bytes(*call, encode(reply.report));
    call->finish({kFailedPrecondition, "keelson: " + reply.refusal});
  };
}

void add(transport::MethodTable& table, ServiceContext& context, std::string path,
         std::function<void(CallPtr)> run) {
  transport::Method method;
  method.path = std::move(path);
  method.unary = [gate = RequestGate(context, RequestGate::Kind::kUnary), run = std::move(run)](
                     CallPtr call, const std::string& message) {
    if (const model::Error error = gate.admit(*call); error != model::Error::kNone)
      return fail(*call, error);
    if (!well_formed(message)) return fail(*call, model::Error::kMalformedRequest);
    const base::Peer& peer = call->peer();
    if (peer.common_name.empty() && !is_local(peer.address)) {
      return call->finish({kDenied,
                           "keelson: questions of encryption are for clients with a certificate, "
                           "or on the server's own machine"});
    }
    run(std::move(call));
  };
  table.add(std::move(method));
}

}  // namespace

bool is_local(std::string_view address) {
  return address.starts_with("127.") || address.starts_with("[::1]:") || address.starts_with('/') ||
         address.starts_with('@');
}

bool decode(std::string_view message, EncryptionReport& out) {
  bool seeds = true;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) seeds = decode_seed(reader.bytes(), out.seeds.emplace_back()) && seeds;
    if (reader.field() == 2) out.plain_values = reader.integer();
    if (reader.field() == 3) out.plain_bytes = reader.integer();
    if (reader.field() == 4) out.revision = reader.integer();
    if (reader.field() == 5) out.conforms = reader.boolean();
    if (reader.field() == 6) out.complaint = reader.bytes();
    if (reader.field() == 7) out.exposed_values = reader.integer();
  }
  return reader.ok() && seeds;
}

void add_encryption_methods(transport::MethodTable& table, ServiceContext& context,
                            model::Encryption& encryption) {
  add(table, context, "/keelson.Encryption/Status",
      [&encryption](CallPtr call) { encryption.report(respond_to(std::move(call))); });
  add(table, context, "/keelson.Encryption/Verify",
      [&encryption](CallPtr call) { encryption.verify(respond_to(std::move(call))); });
  add(table, context, "/keelson.Encryption/Rotate", [&encryption](CallPtr call) {
    encryption.rotate([call = std::move(call)](const std::string& refusal) {
      if (refusal.empty()) return answer_bytes(*call, "");
      call->finish({kFailedPrecondition, "keelson: " + refusal});
    });
  });
}

}  // namespace keelson::rpc
