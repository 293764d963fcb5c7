// Appends commands to the log, and keeps their callbacks until there is an outcome.
//
// Whoever takes a proposal out of the table responds to it, so that happens exactly once:
//   - committed: the listener takes it, and the Applier responds;
//   - refused by the log: kNoLeader, or kNoSpace if it did not fit, and it has had no effect;
//   - outcome unknown, or none within the request timeout: kTimeout, and it may still take effect;
//   - the store stops: kStopped, likewise.
// kRequestTooLarge and kRequestTooManyRequests come at once, without an append.
//
// Thread-safe and non-blocking. A proposal is never retried.
#pragma once

#include <atomic>
#include <span>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/write/pending_table.h"

namespace keelson::store {

class Proposals final : public Proposer {
 public:
  Proposals(const Environment& env, backends::Log& log, const LocalMember& member);

  void start();  // REQUIRES: the member has its ID
  void stop();   // REQUIRES: the member has stopped

  void propose(model::Command command, base::Done<model::Reply> done,
               Term only_in = Term()) override;
  // etcd's request IDs: after start(), unique across members and restarts.
  uint64_t next_request_id() { return request_ids_.fetch_add(1, std::memory_order_relaxed); }
  size_t pending() const { return pending_.size(); }
  // A proposal has timed out, and the log has made no progress since.
  bool stuck() const { return progress_at_timeout_ == progress_; }

  // For the log's listener.
  void on_log_progress() { ++progress_; }
  bool is_awaited(backends::ProposalId proposal) const { return pending_.is_awaited(proposal); }
  PendingTable::Taker taker() { return pending_.taker(); }
  void fail(std::span<const backends::ProposalId> proposals, backends::AppendFailure why);

  // Fails the proposals that have exceeded the request timeout.
  void expire(base::MonotonicTime now);

 private:
  void count_and_fail(Pending& pending, base::MonotonicTime now, model::Error error);

  const Environment env_;
  backends::Log& log_;
  const LocalMember& member_;
  PendingTable pending_;
  std::atomic<uint64_t> request_ids_{1};
  std::atomic<uint64_t> progress_{1}, progress_at_timeout_{0};
};

}  // namespace keelson::store
