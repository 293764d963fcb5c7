// Transactions: the order of etcd's evaluation, for writes (at apply) and for reads.
//
// First the compares of every level that lies on the chosen path, against the state before; then
// the checks of the chosen path, so that a failure has no effect; then the operations in order,
// later ones seeing earlier ones.
#pragma once

#include <cstdint>
#include <string>

#include "absl/container/inlined_vector.h"
#include "backends/state/engine/range_eval.h"

namespace keelson::engine {

// What a transaction runs on.
class TxnHost {
 public:
  virtual ~TxnHost() = default;
  // The state now, changes made so far included.
  virtual Snapshot snapshot() const = 0;
  virtual bool lease_exists(LeaseId id) const = 0;
  // Change the state and append the response's own fields (no header) to `out`.
  virtual void put(const model::PutRequest& request, std::string& out) = 0;
  virtual void delete_range(const model::DeleteRangeRequest& request, std::string& out) = 0;
  // Of EngineOptions.
  virtual size_t max_answer_bytes() const = 0;
  virtual ValueLoader& values() = 0;
};

// One decision per transaction on the chosen path, depth first.
using TxnPath = absl::InlinedVector<bool, 16>;

// Runs the whole transaction. On kNone `out` has the response's fields `succeeded` and `responses`;
// on an error nothing was changed or appended. The host's loader may have an error in either case.
model::Error run_txn(TxnHost& host, const model::TxnRequest& txn, std::string& out);

// A put's checks that depend on the state; `old` is the key's live version or null.
model::Error check_put(TxnHost& host, const model::PutRequest& request, const model::Record* old);

// Only ranges at its own level, in both branches. A nested transaction counts as a write whatever
// it does (etcd: IsTxnReadonly), so that it goes through the log and its alarms.
bool read_only(const model::TxnRequest& txn);
// Any put at any depth, in either branch: what the NOSPACE alarm refuses.
bool has_put(const model::TxnRequest& txn);

}  // namespace keelson::engine
