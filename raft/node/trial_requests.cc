#include "raft/node/trial_requests.h"

#include <utility>

#include "api/base/check.h"

namespace keelson::node {

void TrialRequests::add(core::Raft& raft, Term term, base::MonotonicTime now,
                        base::Done<absl::Status> done) {
  if (term != raft.term())
    return std::move(done)(absl::FailedPreconditionError("this member is in another term"));
  update(raft, now);  // ends a trial of an earlier term
  if (!trial_) trial_ = Trial{term, now + timeout_, now, {}};
  KEELSON_CHECK(trial_->term == term, "requests share a trial only within their term");
  trial_->waiting.push_back(std::move(done));
}

void TrialRequests::update(core::Raft& raft, base::MonotonicTime now) {
  if (!trial_) return;
  if (trial_->term != raft.term()) return finish(raft, absl::AbortedError("the term has ended"));
  if (raft.won_trial()) return finish(raft, absl::OkStatus());
  if (now >= trial_->deadline)
    return finish(raft, absl::DeadlineExceededError("no quorum without the leader has responded"));
  if (now < trial_->next_requests) return;
  trial_->next_requests = now + repeat_interval_;
  if (!raft.run_trial()) finish(raft, absl::FailedPreconditionError("this member cannot campaign"));
}

void TrialRequests::finish(core::Raft& raft, const absl::Status& outcome) {
  if (!trial_) return;
  raft.end_trial();
  std::vector<base::Done<absl::Status>> waiting = std::move(trial_->waiting);
  trial_.reset();
  for (base::Done<absl::Status>& done : waiting) std::move(done)(outcome);
}

}  // namespace keelson::node
