// The permissions that etcd requires for each request on keys. Used at apply and for reads.
#pragma once

#include <memory>
#include <string_view>
#include <variant>

#include "api/model/requests.h"
#include "backends/state/engine/auth_state.h"
#include "backends/state/engine/lease_table.h"

namespace keelson::engine {

// A visitor of commands and of the operations of a transaction. Returns the first error.
class PermissionCheck {
 public:
  using Error = model::Error;

  // REQUIRES: the arguments outlive it, and a reader is pinned.
  PermissionCheck(const AuthState& auth, const LeaseTable& leases, const model::Caller& caller)
      : auth_(auth), leases_(leases), caller_(caller) {}

  Error operator()(const model::RangeRequest& request) const { return read(request.range()); }

  Error operator()(const model::PutRequest& request) const {
    const model::KeyRange key{request.key, {}};
    Error error = write(key);
    if (error == Error::kNone) error = use_lease(request.lease);
    return error == Error::kNone && request.prev_kv ? read(key) : error;
  }

  Error operator()(const model::DeleteRangeRequest& request) const {
    const Error error = write(request.range());
    return error == Error::kNone && request.prev_kv ? read(request.range()) : error;
  }

  // Both branches count, whichever is taken.
  Error operator()(const model::TxnRequest& txn) const {
    for (const model::Compare& compare : txn.compare) {
      if (const Error error = read(compare.range()); error != Error::kNone) return error;
    }
    for (const auto* branch : {&txn.success, &txn.failure}) {
      for (const model::RequestOp& op : *branch) {
        if (const Error error = std::visit(*this, op); error != Error::kNone) return error;
      }
    }
    return Error::kNone;
  }
  Error operator()(const std::unique_ptr<model::TxnRequest>& txn) const { return (*this)(*txn); }

  Error operator()(const model::LeaseRevokeRequest& request) const { return use_lease(request.id); }

  // etcd checks compactions, lease grants, alarms and membership only before it proposes them.
  template <class Other>
  Error operator()(const Other&) const {
    return Error::kNone;
  }

  // The order of the keys does not matter: all keys that fail do so with the same error.
  Error lease_keys(LeaseId id, Access access) const {
    if (id == 0 || auth_.check_admin(caller_) == Error::kNone) return Error::kNone;
    Error error = Error::kNone;
    leases_.visit_keys(id, [&](std::string_view key) {
      error = auth_.check_range(caller_, access, {key, {}});
      return error == Error::kNone;
    });
    return error;
  }

 private:
  Error read(const model::KeyRange& range) const {
    return auth_.check_range(caller_, Access::kRead, range);
  }
  Error write(const model::KeyRange& range) const {
    return auth_.check_range(caller_, Access::kWrite, range);
  }
  Error use_lease(LeaseId id) const { return lease_keys(id, Access::kWrite); }

  const AuthState& auth_;
  const LeaseTable& leases_;
  const model::Caller& caller_;
};

}  // namespace keelson::engine
