// The leader's requests for a trial election (raft/core/trial.cc) that this member is serving.
// Not thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "raft/core/raft.h"

namespace keelson::node {

class TrialRequests {
 public:
  // A trial is lost after `timeout`. Its messages may be lost too, so they are sent again after
  // each `repeat_interval`.
  TrialRequests(base::Duration timeout, base::Duration repeat_interval)
      : timeout_(timeout), repeat_interval_(repeat_interval) {}

  // Starts a trial, or joins the one that runs. `done` gets OK if this member wins it in `term`.
  void add(core::Raft& raft, Term term, base::MonotonicTime now, base::Done<absl::Status> done);
  // Ends the trial if its outcome is known. Call it after Raft's inputs, and before its output.
  void update(core::Raft& raft, base::MonotonicTime now);
  // Ends the trial, if there is one, with `outcome`.
  void finish(core::Raft& raft, const absl::Status& outcome);

 private:
  struct Trial {
    Term term;
    base::MonotonicTime deadline;
    base::MonotonicTime next_requests;
    std::vector<base::Done<absl::Status>> waiting;
  };

  const base::Duration timeout_;
  const base::Duration repeat_interval_;
  std::optional<Trial> trial_;
};

}  // namespace keelson::node
