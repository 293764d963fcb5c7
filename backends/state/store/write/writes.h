// Admits clients' writes to the log.
//
// A committed entry is always applied, so this is the last place where a write can be rejected for
// local reasons. In this order, a write must pass:
//   1. for a lease revoke, the permission check, while the engine skips it (unchecked_writes());
//   2. the WriteGate, which is closed for keys that cannot be encrypted just now;
//   3. the quotas of its prefixes, and then the Quota, so that the former raise no alarm;
//   4. the memory budget, if its response or its tombstones are large.
// Then the evicted values that it needs are read from disk, and it goes to Proposals. A write that
// fails before that has had no effect.
//
// Thread-safe and non-blocking; it runs on the caller's thread, except after a wait for the disk or
// for memory.
#pragma once

#include "api/base/done.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/write/proposals.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class Writes {
 public:
  struct Dependencies {
    const LocalMember& member;
    const EngineSlot& slot;
    const Authorizer& authorizer;
    Quota& quota;
    Reads& reads;
    Proposals& proposals;
  };
  Writes(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // As model::Store::propose(), except for read-only transactions.
  void submit(model::Command command, base::Done<model::Reply> done);

 private:
  void reserve_and_propose(int64_t bytes, model::Command command, base::Done<model::Reply> done);
  void preload_and_propose(model::Command command, base::Done<model::Reply> done);
  model::Error check(const model::Command& command) const;
  // On success, `done` holds the write's reservation.
  absl::Status reserve_prefix_quotas(const model::Command& command,
                                     base::Done<model::Reply>& done) const;
  void complete_grant(model::LeaseGrantRequest& grant) const;

  const Environment env_;
  const Dependencies deps_;
};

}  // namespace keelson::store
