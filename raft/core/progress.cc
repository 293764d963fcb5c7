#include "raft/core/progress.h"

#include <algorithm>

#include "api/base/check.h"

namespace keelson::core {

bool Progress::should_send_append(Index last, Index commit) const {
  switch (state_) {
    case State::kProbe:
      return !paused_;
    case State::kReplicate:
      return check_delivery_ ||
             (can_send_entries() && (next_ <= last || sent_commit_ < std::min(commit, last)));
    case State::kSnapshot:
      return false;
  }
  return false;
}

bool Progress::can_send_entries() const {
  return in_flight_.size() < limits_.messages && in_flight_bytes_ < limits_.bytes;
}

void Progress::sent_append(Index last, uint64_t bytes, Index commit) {
  sent_commit_ = std::max(sent_commit_, std::min(commit, last));
  check_delivery_ = false;
  idle_ticks_ = 0;
  if (state_ == State::kProbe) {
    paused_ = true;  // next_ is unchanged: the response says where to continue
    return;
  }
  if (last < next_) return;
  next_ = last.next();
  in_flight_.push_back({last, bytes});
  in_flight_bytes_ += bytes;
}

Message Progress::make_append(MemberId to, const Log& source, uint64_t max_bytes, Index commit) {
  Message append = make_message(MessageType::kAppend, to);
  append.index = Index(next_.value() - 1);
  const std::optional<Term> term = source.term(append.index);
  KEELSON_CHECK(term.has_value(), "an append needs the term of the previous entry");
  append.log_term = *term;
  if (next_ <= source.last().index && can_send_entries())
    source.copy(next_, max_bytes, append.entries);
  const uint64_t bytes = data_bytes(append.entries);
  // An empty append gets no response if it advances the follower's commit index.
  const bool needs_response = state_ == State::kProbe || check_delivery_;
  append.commit = append.entries.empty() && needs_response ? Index() : commit;
  sent_append(Index(append.index.value() + append.entries.size()), bytes, append.commit);
  return append;
}

void Progress::sent_commit(Index commit) {
  sent_commit_ = std::max(sent_commit_, commit);
}

bool Progress::maybe_update(Index index, Index first) {
  const bool updated = index > match_;
  if (updated) match_ = index;
  next_ = std::max(next_, match_.next());
  while (!in_flight_.empty() && in_flight_.front().last <= index) {
    in_flight_bytes_ -= in_flight_.front().bytes;
    in_flight_.pop_front();
  }
  // A repeated acknowledgement comes from a follower that takes appends, but waits for its disk.
  // Only their bytes still count.
  if (!updated && index == match_ && in_flight_.size() > limits_.messages / 2)
    in_flight_ = {{in_flight_.back().last, in_flight_bytes_}};
  // The probe succeeded, or a follower that needed a snapshot can be served from the log again.
  const bool probe_matched = state_ == State::kProbe && index == match_;
  if (probe_matched || (state_ == State::kSnapshot && updated && match_.next() >= first)) {
    state_ = State::kReplicate;
    paused_ = false;
    // Compacted entries would need a snapshot, but the follower may only be slow to save them.
    if (match_.next() >= first) next_ = match_.next();
    sent_commit_ = std::min(sent_commit_, match_);
  }
  return updated;
}

bool Progress::maybe_decrement(Index rejected, Index hint) {
  if (state_ == State::kSnapshot || rejected <= match_) return false;
  if (state_ == State::kReplicate) {
    become_probe(match_.next());
    return true;
  }
  if (rejected.next() != next_) return false;  // a response to an earlier probe
  become_probe(std::max(std::min(rejected, hint.next()), match_.next()));
  return true;
}

void Progress::on_heartbeat_response() {
  if (idle_ticks_ == 0) return;
  paused_ = false;
  // Nothing else would detect that the last appends were lost.
  check_delivery_ = state_ == State::kReplicate && match_.next() < next_;
}

void Progress::report_unreachable() {
  if (state_ == State::kReplicate) become_probe(match_.next());
}

void Progress::become_snapshot() {
  become_probe(match_.next());
  state_ = State::kSnapshot;
}

void Progress::report_snapshot(Index index) {
  if (state_ != State::kSnapshot) return;
  become_probe(std::max(match_, index).next());
  paused_ = true;  // until the follower installs the snapshot or can be probed again
}

void Progress::become_probe(Index next) {
  state_ = State::kProbe;
  next_ = next;
  idle_ticks_ = 0;
  paused_ = check_delivery_ = false;
  sent_commit_ = std::min(sent_commit_, match_);
  in_flight_.clear();
  in_flight_bytes_ = 0;
}

}  // namespace keelson::core
