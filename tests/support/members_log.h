// The log of one member that can have others: everything is committed at once, and the test says
// who leads and how the members stand.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/contract/log.h"

namespace keelson::tests {

// The member is 1 and leads at first. Thread-safe but for what the test sets before it asks.
class MembersLog final : public backends::Log, public backends::RaftMembership {
 public:
  explicit MembersLog(bool learner = false) : learner_(learner) {}

  backends::MembersView view = {.open = true, .leads = true, .heard_since = {}, .matches = {}};
  bool refuses = false;                      // proposals surely do not get into the log
  model::Error moved = model::Error::kNone;  // what comes of a transfer of leadership
  MemberId moved_to;
  std::atomic<int> step_downs{0};

  void lead(MemberId leader) {
    std::scoped_lock lock(mutex_);
    leader_ = leader;
    view.leads = leader == MemberId(1);
    listener_->on_leadership({leader, view.leads, Term(2)});
  }
  // Changes of the members that came into the log.
  size_t changes() {
    std::scoped_lock lock(mutex_);
    return changes_;
  }

  backends::RaftMembership* raft_membership() override { return this; }
  bool sole_writer() const override { return false; }
  absl::Status start(backends::LogListener& listener) override {
    listener_ = &listener;
    model::MembershipChange self;
    self.kind =
        learner_ ? model::MembershipChange::Kind::kAddLearner : model::MembershipChange::Kind::kAdd;
    self.member = MemberId(1);
    self.peer_urls = {"http://one:2380"};
    backends::Proposal first;
    first.change = std::make_shared<const model::MembershipChange>(std::move(self));
    commit(first);
    lead(MemberId(1));
    return absl::OkStatus();
  }
  backends::Identity identity() const override { return {ClusterId(0xc1), MemberId(1)}; }
  void append(std::vector<backends::Proposal> proposals) override {
    std::scoped_lock lock(mutex_);
    for (backends::Proposal& proposal : proposals) {
      if (refuses) {
        listener_->on_failed({&proposal.id, 1}, backends::AppendFailure::kRefused);
      } else {
        changes_ += proposal.change != nullptr;
        commit(proposal);
      }
    }
  }
  void read_barrier(base::Done<backends::BarrierReply> done) override {
    std::move(done)({model::Error::kNone, status().last});
  }
  void view_members(base::Done<backends::MembersView> done) override { std::move(done)(view); }
  void move_leadership(MemberId to, base::Done<model::Error> done) override {
    moved_to = to;
    std::move(done)(moved);
  }
  void step_down(base::Done<model::Error> done) override {
    ++step_downs;
    std::move(done)(model::Error::kNone);
  }
  void on_applied(Index) override {}
  backends::LogStatus status() override {
    std::scoped_lock lock(state_);
    return {last_, last_, Term(2), leader_};
  }
  void stop() override {}

 private:
  void commit(backends::Proposal& proposal) {
    backends::LogEntry entry;
    {
      std::scoped_lock lock(state_);
      entry.index = last_ = last_.next();
    }
    entry.term = Term(2);
    entry.data = proposal.data;
    entry.proposal = proposal.id;
    entry.membership = proposal.change.get();
    if (entry.membership != nullptr) entry.kind = backends::EntryKind::kMembership;
    listener_->on_committed({&entry, 1});
  }

  const bool learner_;
  backends::LogListener* listener_ = nullptr;
  std::mutex mutex_;  // one call of the listener at a time
  size_t changes_ = 0;
  std::mutex state_;
  Index last_;
  MemberId leader_;
};

}  // namespace keelson::tests
