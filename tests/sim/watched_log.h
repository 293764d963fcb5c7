// A log whose word is compared with that of the other members before the store hears it.
#pragma once

#include <span>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "backends/native/native_log.h"
#include "tests/sim/auth_bugs.h"
#include "tests/sim/truth.h"

namespace keelson::sim {

class WatchedLog final : public backends::Log,
                         private backends::RaftMembership,
                         private backends::Storage,
                         private backends::LogListener {
 public:
  WatchedLog(native::NativeOptions options, const native::NativeParts& parts, Truth& truth)
      : truth_(truth), log_(std::move(options), parts) {}

  backends::RaftMembership* raft_membership() override { return this; }
  bool sole_writer() const override { return log_.sole_writer(); }
  absl::Status start(backends::LogListener& listener) override {
    store_ = &listener;
    return log_.start(*this);
  }
  backends::Identity identity() const override { return log_.identity(); }
  backends::Storage& storage() override { return *this; }
  std::shared_ptr<backends::ValueStore> values() override { return log_.values(); }
  void append(std::vector<backends::Proposal> proposals) override {
    log_.append(std::move(proposals));
  }
  void read_barrier(base::Done<backends::BarrierReply> done) override {
    if (skip_barriers) return std::move(done)({});
    log_.read_barrier(std::move(done));
  }
  void move_leadership(MemberId to, base::Done<model::Error> done) override {
    log_.move_leadership(to, std::move(done));
  }
  void view_members(base::Done<backends::MembersView> done) override {
    log_.view_members(std::move(done));
  }
  void step_down(base::Done<model::Error> done) override { log_.step_down(std::move(done)); }
  void on_applied(Index index) override { log_.on_applied(index); }
  backends::LogStatus status() override { return log_.status(); }
  void reclaim(base::Done<model::Error> done) override { log_.reclaim(std::move(done)); }
  void report_damage(const backends::ValueStore& values) override { log_.report_damage(values); }
  backends::Damage damage() const override { return log_.damage(); }
  void stop() override { log_.stop(); }

  bool leads() const { return leads_; }
  const core::Raft& raft() const { return log_.raft(); }
  // Null while the store is busy.
  std::unique_ptr<backends::CheckpointSource> published_state() { return checkpoint(); }

  bool skip_barriers = false;  // injected bug: barriers pass at once
  AuthBug auth_bug = AuthBug::kNone;

 private:
  void on_committed(std::span<const backends::LogEntry> entries) override {
    truth_.committed(entries);
    if (auth_bug == AuthBug::kOnlyProposerChecks) return deliver_puts_as_root(entries, *store_);
    store_->on_committed(entries);
  }
  void on_failed(std::span<const backends::ProposalId> proposals,
                 backends::AppendFailure why) override {
    store_->on_failed(proposals, why);
  }
  bool is_awaited(backends::ProposalId proposal) override { return store_->is_awaited(proposal); }
  void on_leadership(const backends::Leadership& leadership) override {
    truth_.leads(leadership.leader, leadership.term);
    leads_ = leadership.is_leader;
    store_->on_leadership(leadership);
  }
  void on_install(backends::CheckpointReader& source, bool went_back) override {
    WithoutRoles damaged(source);
    store_->on_install(auth_bug == AuthBug::kRolesNotRestored ? damaged : source, went_back);
  }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override { return store_->checkpoint(); }
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() override {
    return store_->unpinned_checkpoint();
  }
  void on_values_stored() override { store_->on_values_stored(); }

  Truth& truth_;
  backends::LogListener* store_ = nullptr;
  bool leads_ = false;
  native::NativeLog log_;
};

}  // namespace keelson::sim
