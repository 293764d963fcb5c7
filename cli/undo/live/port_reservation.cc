#include "cli/undo/live/port_reservation.h"

#include <map>
#include <string>
#include <vector>

#include "api/base/status.h"
#include "api/kubernetes/objects/node_ports.h"
#include "api/proto/rpc.pb.h"

namespace keelson::undo {
namespace {

// By the key of their cluster's bitmap.
std::map<std::string, std::vector<int64_t>> node_ports_of(const States& states, const Plan& plan) {
  std::map<std::string, std::vector<int64_t>> out;
  for (const Step& step : plan.steps) {
    const std::optional<kubernetes::ObjectKey> place = states.parse(step.key);
    if (!step.writes_value() || !place) continue;
    const auto& object = states.past.at(step.key).object;
    if (object == nullptr) continue;
    for (const int64_t port : object->node_ports)
      out[std::string(place->root).append(kubernetes::kNodePortsKey)].push_back(port);
  }
  return out;
}

// Returns false if kube-apiserver has changed the bitmap in between.
absl::StatusOr<bool> try_to_reserve(const std::string& key, const std::vector<int64_t>& ports,
                                    const ValueReader& values, Server& server) {
  etcdserverpb::RangeRequest get;
  get.set_key(key);
  etcdserverpb::RangeResponse found;
  KEELSON_RETURN_IF_ERROR(server.call(get, found));
  if (found.kvs().empty()) return true;  // kube-apiserver makes it from the Services when it starts
  const mvccpb::KeyValue& kv = found.kvs(0);
  std::string buffer;
  const std::string_view before = values.plaintext(key, kv.value(), buffer).value_or("");
  const std::optional<std::string> after = kubernetes::take_node_ports(before, ports);
  if (!after) return absl::FailedPreconditionError(key + " is encrypted, or not in Protobuf");
  if (*after == before) return true;
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key(key);
  unchanged.set_target(etcdserverpb::Compare::MOD);
  unchanged.set_mod_revision(kv.mod_revision());
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(values.encrypt_like(key, kv.value(), *after));
  etcdserverpb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(server.call(txn, response));
  return response.succeeded();
}

absl::Status reserve(const std::string& key, const std::vector<int64_t>& ports,
                     const ValueReader& values, Server& server) {
  constexpr int kAttempts = 10;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    KEELSON_ASSIGN_OR_RETURN(const bool is_reserved, try_to_reserve(key, ports, values, server));
    if (is_reserved) return absl::OkStatus();
  }
  return absl::AbortedError(key + " keeps changing");
}

}  // namespace

std::string reserve_node_ports(const States& states, const Plan& plan, const ValueReader& values,
                               Server& server) {
  absl::Status status;
  for (const auto& [key, ports] : node_ports_of(states, plan))
    status.Update(reserve(key, ports, values, server));
  if (status.ok()) return "";
  return "create no other Service with a node port for three minutes. Those of the plan were not "
         "reserved: " +
         base::error_text(status);
}

}  // namespace keelson::undo
