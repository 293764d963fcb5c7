#include "backends/state/store/write/write_gate.h"

#include <memory>
#include <variant>
#include <vector>

namespace keelson::store {
namespace {

absl::Status refusal_of(const model::TxnRequest& txn, const WriteGate& gate) {
  for (const std::vector<model::RequestOp>* branch : {&txn.success, &txn.failure}) {
    for (const model::RequestOp& op : *branch) {
      absl::Status status;
      if (const auto* put = std::get_if<model::PutRequest>(&op)) status = gate(put->key);
      const auto* nested = std::get_if<std::unique_ptr<model::TxnRequest>>(&op);
      if (nested != nullptr) status = refusal_of(**nested, gate);
      if (!status.ok()) return status;
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status refusal_of(const model::Command& command, const WriteGate& gate) {
  if (const auto* put = std::get_if<model::PutRequest>(&command.body)) return gate(put->key);
  const auto* txn = std::get_if<model::TxnRequest>(&command.body);
  return txn == nullptr ? absl::OkStatus() : refusal_of(*txn, gate);
}

}  // namespace keelson::store
