#include "cli/undo/live/step_writer.h"

#include "api/proto/rpc.pb.h"

namespace keelson::undo {
namespace {

// If the comparison fails, the response has the key. 0 stands for one that does not exist.
void require_unchanged(const std::string& key, Revision mod, etcdserverpb::TxnRequest& txn) {
  etcdserverpb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key(key);
  unchanged.set_target(etcdserverpb::Compare::MOD);
  unchanged.set_mod_revision(mod);
  txn.add_failure()->mutable_request_range()->set_key(key);
}

etcdserverpb::TxnRequest transaction_of(const Write& write, const std::optional<Fence>& fence) {
  const std::string& key = write.step.key;
  etcdserverpb::TxnRequest txn;
  require_unchanged(key, write.live ? write.live->mod : 0, txn);
  if (fence) require_unchanged(fence->key, fence->mod, txn);
  if (write.step.action == Action::kRemove) {
    txn.add_success()->mutable_request_delete_range()->set_key(key);
    return txn;
  }
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(write.value);
  put.set_lease(write.lease);
  return txn;
}

// Null if the key does not exist.
const mvccpb::KeyValue* found_by(const etcdserverpb::TxnResponse& response, int comparison) {
  if (comparison >= response.responses_size()) return nullptr;
  const etcdserverpb::RangeResponse& range = response.responses(comparison).response_range();
  return range.kvs().empty() ? nullptr : &range.kvs(0);
}

}  // namespace

absl::StatusOr<Write> prepare_write(const Step& step, const migrate::State& past,
                                    const Entries& live) {
  Write out;
  out.step = step;
  if (const Entry* entry = find_entry(live, step.key)) out.live = *entry;
  if (!step.writes_value()) return out;
  KEELSON_RETURN_IF_ERROR(past.each_key({step.key, ""}, [&](const model::KeyValue& kv) {
    out.value = kv.value;
    out.lease = kv.lease;
    return false;
  }));
  if (out.lease != 0)
    out.lease_ttl_seconds = past.engine().lease_info(out.lease, false, {}).granted_ttl;
  return out;
}

bool is_still_planned(const Write& write, const Entry* current) {
  if (!write.live) return false;
  const bool was_taken_meanwhile =
      current != nullptr && current->lease != 0 && current->lease != write.live->lease;
  if (was_taken_meanwhile) return false;
  // No check has depended on its value.
  if (write.live->is_plain_data()) return write.step.action == Action::kReplace;
  // Its deletion has gone on, which this write takes back in any case.
  if (write.step.action == Action::kRevive)
    return current == nullptr || compare_identity(*write.live, *current) == Identity::kSame;
  return current != nullptr && has_same_content(*write.live, *current);
}

absl::StatusOr<WriteOutcome> try_write(Server& server, const Write& write,
                                       const ValueReader& values,
                                       const std::optional<Fence>& fence) {
  constexpr int kAttempts = 3;
  // A key without its lease would never expire.
  if (write.lease != 0) KEELSON_RETURN_IF_ERROR(server.grant(write.lease, write.lease_ttl_seconds));
  etcdserverpb::TxnRequest txn = transaction_of(write, fence);
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    etcdserverpb::TxnResponse response;
    KEELSON_RETURN_IF_ERROR(server.call(txn, response));
    if (response.succeeded()) return WriteOutcome::kDone;
    const mvccpb::KeyValue *kv = found_by(response, 0), *fence_kv = found_by(response, 1);
    if (fence && (fence_kv == nullptr || fence_kv->mod_revision() != fence->mod))
      return absl::AbortedError("the pause of the controllers has ended");
    // By an attempt whose response was lost, or by the garbage collector once an owner was gone.
    const bool has_happened = write.step.action == Action::kRemove
                                  ? kv == nullptr
                                  : kv != nullptr && kv->value() == write.value;
    if (has_happened) return WriteOutcome::kDone;
    std::optional<Entry> current;
    if (kv != nullptr) current = values.read(client::view_of(*kv));
    if (!is_still_planned(write, current ? &*current : nullptr)) break;
    txn.mutable_compare(0)->set_mod_revision(current ? current->mod : 0);
  }
  return WriteOutcome::kConflict;
}

}  // namespace keelson::undo
