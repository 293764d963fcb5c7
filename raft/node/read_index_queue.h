// Pending ReadIndex requests of this member. Not thread-safe.
//
// One request to the leader covers all reads that arrived before it was sent. Later reads wait for
// the next request, because the response could predate them. A response that arrives after a retry
// still completes the reads that its request covered.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "raft/core/raft.h"

namespace keelson::node {

// Receives the read index, or nullopt if no leader responded in time.
using ReadDone = base::Done<std::optional<Index>>;

class ReadIndexQueue {
 public:
  // Request IDs count up from `first_id`. Choose it so that they cannot collide with IDs from
  // before a restart, which delayed messages may still carry.
  ReadIndexQueue(uint64_t first_id, core::InjectedBug bug) : bug_(bug), id_(first_id) {}

  void add(ReadDone done, base::MonotonicTime now) { waiting_.push_back({std::move(done), now}); }
  bool empty() const { return waiting_.empty() && in_flight_.empty(); }
  // Sends a request if reads are waiting and none is in flight. Retries if the one in flight may be
  // lost, because the leader has changed or the response is overdue.
  void maybe_send_request(core::Raft& raft, base::MonotonicTime now);
  void handle_response(const core::ReadState& state);
  // Fails the reads that arrived before `cutoff`.
  void expire(base::MonotonicTime cutoff);

 private:
  struct PendingRead {
    ReadDone done;
    base::MonotonicTime since;
    uint64_t request_id = 0;  // the first request that covers this read
  };
  const core::InjectedBug bug_;
  std::vector<PendingRead> in_flight_, waiting_;
  uint64_t id_;  // of the latest request
  base::MonotonicTime sent_at_;
  Term term_;  // the term and leader of the latest request
  MemberId leader_;
};

}  // namespace keelson::node
