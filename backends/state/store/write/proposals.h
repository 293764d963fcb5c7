// The way of a command into the log, and those that have no outcome yet.
#pragma once

#include <atomic>
#include <span>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/pending_table.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class Proposals {
 public:
  explicit Proposals(Common& common);

  // --- thread-safe ---

  // Encodes the command, notes it and appends it to the log.
  // `only_in`: see backends::Proposal.
  void submit(model::Command command, base::Done<model::Reply> done, Term only_in = Term());
  Propose proposer();  // submit(), for other parts
  ProposeAsLeader proposer_as_leader();
  // etcd's request ids: unique over members and over restarts, once begin_ids() was called.
  uint64_t next_request_id() { return request_ids_.fetch_add(1, std::memory_order_relaxed); }
  void begin_ids(MemberId member);
  size_t waiting() const { return pending_.size(); }
  // A proposal has waited for longer than a request may, and the log has said nothing since.
  bool stuck() const { return stuck_since_ == outcomes_told_; }

  // --- of the log's threads ---

  void heard() { ++outcomes_told_; }  // the log goes on
  PendingTable::Taker taker() { return pending_.taker(); }
  void fail(std::span<const backends::ProposalId> proposals, backends::AppendFailure why);

  // Those that have waited for too long.
  void expire(base::MonotonicTime now) KEELSON_WITH_TURN;
  void end_all();  // once no thread of the store runs

 private:
  void answer_failed(Pending& pending, base::MonotonicTime now, model::Error error);

  Common& common_;
  PendingTable pending_;
  std::atomic<uint64_t> request_ids_{1};
  std::atomic<uint64_t> outcomes_told_{1}, stuck_since_{0};  // equal while the log is stuck
};

}  // namespace keelson::store
