#include "backends/native/repair/repair.h"

#include <algorithm>
#include <chrono>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/repair/known_peers.h"

namespace keelson::native {

using backends::Damage;

namespace {
// Searches without a result, a second apart, before the alarm. Later ones come less often.
constexpr int kSearchesBeforeAlarm = 5;
constexpr base::Duration kLateSearchInterval = std::chrono::seconds(10);
// After so many failed fetches the member serves its intact keys again for a while.
constexpr int kMaxFailures = 6;
constexpr base::Duration kRestAfterFailures = std::chrono::seconds(30);
constexpr base::Duration kFirstRetryDelay = std::chrono::milliseconds(200);
constexpr base::Duration kCommitTimeout = std::chrono::seconds(5);
// A disk that keeps failing must not keep the peers busy.
constexpr size_t kMaxRepairs = 3;
constexpr base::Duration kRepairWindow = std::chrono::hours(1);
}  // namespace

void Repair::withhold(std::span<const node::Committed> entries) {
  std::vector<backends::ProposalId> own;
  for (const node::Committed& each : entries) {
    withheld_->add(*each.entry);
    if (each.proposal != 0) own.push_back(each.proposal);
  }
  if (!own.empty()) parts_.listener.on_failed(own, backends::AppendFailure::kUnknown);
}

absl::Status Repair::step(Index applied) {
  if (paused()) follow_pause_rule();
  if (catching_up_) return catch_up(applied);
  if (damage() == Damage::kNone) return absl::OkStatus();
  const uint64_t generation = parts_.database.generation();
  damaged_generation_ = damaged_generation_.value_or(generation);
  // A rewrite or a verification has succeeded, so every value could be read after all.
  if (generation != *damaged_generation_ && !paused()) {
    finish();
    return absl::OkStatus();
  }
  switch (parts_.fetch.phase()) {
    case StateFetch::Phase::kIdle:
      if (now() >= next_attempt_) begin_attempt();
      break;
    case StateFetch::Phase::kNoPeer:
      on_no_peer();
      break;
    case StateFetch::Phase::kFound:
      request_state();
      break;
    case StateFetch::Phase::kFetched:
      return install();
    case StateFetch::Phase::kNoRoom:
      make_room();
      break;
    case StateFetch::Phase::kFailed:
      retry(parts_.fetch.error());
      break;
    case StateFetch::Phase::kSearching:
    case StateFetch::Phase::kRequested:
    case StateFetch::Phase::kReceiving:
      break;
  }
  return absl::OkStatus();
}

void Repair::follow_pause_rule() {
  if (parts_.node.raft().leader() != MemberId()) {
    leader_lost_at_.reset();
  } else if (!leader_lost_at_) {
    leader_lost_at_ = now();
  }
  const PauseAction action = decide_pause_action(pause_facts());
  if (action == PauseAction::kAbstain) return;
  if (!std::exchange(needed_as_leader_, true)) {
    KEELSON_LOG(parts_.system.logger, kWarn,
                "the cluster has no leader; this member may campaign during its repair");
    parts_.node.set_candidacy(core::Candidacy::kLastResort);
  }
  if (action == PauseAction::kTransfer) {
    transferred_at_ = now();
    parts_.node.transfer_leadership(core::successor(parts_.node.raft()),
                                    [](node::TransferResult) {});
  }
}

PauseFacts Repair::pause_facts() const {
  PauseFacts facts{.election_timeout = parts_.options.election_timeout,
                   .was_needed = needed_as_leader_};
  if (leader_lost_at_) facts.without_leader = now() - *leader_lost_at_;
  if (transferred_at_) facts.since_transfer = now() - *transferred_at_;
  facts.leads = parts_.node.raft().role() == core::Role::kLeader;
  facts.source_has_caught_up = has_caught_up(parts_.fetch.source());
  facts.has_successor = has_successor();
  return facts;
}

// Only a leader knows that of another member.
bool Repair::has_caught_up(MemberId member) const {
  const core::Raft& raft = parts_.node.raft();
  const core::Progress* peer = raft.progress(member);
  if (peer == nullptr) return false;
  return peer->recently_active() && peer->match() >= raft.commit();
}

// A voter that has not answered a heartbeat yet may be paused too.
bool Repair::has_successor() const {
  const core::Raft& raft = parts_.node.raft();
  const MemberId next = core::successor(raft);
  return has_caught_up(next) && raft.progress(next)->accepts_leadership();
}

void Repair::begin_attempt() {
  while (!repaired_at_.empty() && now() - repaired_at_.front() >= kRepairWindow)
    repaired_at_.pop_front();
  if (repaired_at_.size() >= kMaxRepairs) {
    next_attempt_ = now() + kRestAfterFailures;  // it may have been elected by then
    if (parts_.node.raft().role() == core::Role::kLeader) parts_.node.step_down();
    KEELSON_LOG(parts_.system.logger, kError,
                "the database file is damaged again after repeated repairs; replace the disk",
                {"next-repair-in", repaired_at_.front() + kRepairWindow - now()});
    return;
  }
  const MemberId self = parts_.node.raft().config().self;
  std::vector<PeerUrls> peers = repair_sources(parts_.members.roster(), self);
  if (parts_.network != nullptr && !peers.empty())
    return parts_.fetch.search(*parts_.network, std::move(peers));
  if (paused()) {
    log_failure(absl::UnavailableError("this member is the only voter"));
    return rest();
  }
  parts_.damage.set(Damage::kUnrepairable);
  retry_after(kLateSearchInterval);
}

// Without a leader, this member may merely be cut off from healthy peers. And if shared storage has
// failed for a while, all members may be intact again.
void Repair::on_no_peer() {
  if (paused()) return retry(parts_.fetch.error());
  if (searches_ + 1 == kSearchesBeforeAlarm && parts_.database.verifying())
    return retry_after(std::chrono::seconds(1));
  parts_.database.request_verification();
  searches_ = parts_.node.raft().leader() == MemberId() ? 0 : searches_ + 1;
  if (searches_ == kSearchesBeforeAlarm) {
    parts_.damage.set(Damage::kUnrepairable);
    KEELSON_LOG(parts_.system.logger, kError, "cannot repair the database file",
                {"error", base::error_text(parts_.fetch.error())});
  }
  retry_after(searches_ < kSearchesBeforeAlarm ? std::chrono::seconds(1) : kLateSearchInterval);
}

// The new state must be newer than the store's, so an idle cluster gets an empty entry.
void Repair::request_state() {
  searches_ = 0;
  parts_.damage.set(Damage::kRepairing);
  if (!paused()) {
    if (!may_pause(pause_facts())) return retry_after(std::chrono::seconds(1));
    pause();
  }
  if (withheld_->committed() > withheld_->delivered()) {
    commit_deadline_.reset();
    return parts_.fetch.request(*parts_.network, withheld_->delivered().next());
  }
  if (!commit_deadline_) {
    commit_deadline_ = now() + kCommitTimeout;
    parts_.node.propose({});
  } else if (now() >= *commit_deadline_) {
    retry(absl::UnavailableError("the cluster commits no entries"));
  }
}

void Repair::make_room() {
  if (discarded_ || !parts_.fetch.would_fit(parts_.database.saved_bytes()))
    return retry(parts_.fetch.error());
  KEELSON_LOG(parts_.system.logger, kWarn,
              "removing the damaged database file to make room for the repair");
  const MemberId self = parts_.node.raft().config().self;
  absl::Status status = save_peers(parts_.system.files, parts_.directory,
                                   repair_sources(parts_.members.roster(), self));
  if (status.ok()) status = parts_.database.discard();
  discarded_ = status.ok();
  status.ok() ? retry_after(base::Duration::zero()) : retry(status);
}

// The database file is never ahead of the WAL.
absl::Status Repair::install() {
  const core::Snapshot snapshot = parts_.fetch.fetched();
  if (withheld_->committed() < snapshot.index) {
    commit_deadline_ = commit_deadline_.value_or(now() + 6 * kCommitTimeout);
    if (now() < *commit_deadline_) return absl::OkStatus();
    retry(absl::UnavailableError("this member's log has not reached the fetched state"));
    return absl::OkStatus();
  }
  // The new state does not know which leases this member has proposed to revoke in its term.
  parts_.node.set_candidacy(core::Candidacy::kNever);
  KEELSON_RETURN_IF_ERROR(parts_.install(snapshot, withheld_->members()));
  withheld_->skip_to(snapshot.index);
  parts_.metrics.repairs.add();
  repaired_at_.push_back(now());
  KEELSON_LOG(parts_.system.logger, kInfo, "repaired the database file from a peer",
              {"peer-id", base::hex_id(parts_.fetch.source().value())},
              {"snapshot-index", snapshot.index.value()});
  finish();
  catching_up_ = true;
  return absl::OkStatus();
}

void Repair::log_failure(const absl::Status& error) const {
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to repair the database file; retrying",
              {"error", base::error_text(error)});
}

void Repair::retry(const absl::Status& error) {
  log_failure(error);
  failures_ = std::min(failures_ + 1, kMaxFailures);
  if (failures_ < kMaxFailures) return retry_after(kFirstRetryDelay * (1 << (failures_ - 1)));
  rest();
}

// Serves the intact keys again until the next attempt, if the damaged file is still there.
void Repair::rest() {
  if (discarded_) return retry_after(kRestAfterFailures);
  failures_ = 0;
  catching_up_ = true;
  parts_.database.suspend(false);
  retry_after(kRestAfterFailures);
}

void Repair::retry_after(base::Duration delay) {
  parts_.fetch.reset();
  commit_deadline_.reset();
  next_attempt_ = now() + delay;
}

// One batch at a time, so that the store's queue stays short.
absl::Status Repair::catch_up(Index applied) {
  if (withheld_->delivered() == withheld_->committed()) {
    resume();
  } else if (applied >= withheld_->delivered()) {
    KEELSON_RETURN_IF_ERROR(withheld_->deliver_some(parts_.listener));
    if (withheld_->delivered() == withheld_->committed()) resume();
  }
  return absl::OkStatus();
}

void Repair::pause() {
  KEELSON_LOG(parts_.system.logger, kWarn,
              "the database file is damaged; this member serves no clients until it is repaired",
              {"peer-id", base::hex_id(parts_.fetch.source().value())},
              {"advice", "check the disk"});
  withheld_.emplace(wal::EntryReader(parts_.system.files, parts_.directory.log(), {}),
                    parts_.encryption, parts_.members, parts_.node.raft().applied_index());
  paused_ = true;
  parts_.database.suspend(true);
  leader_lost_at_.reset();
  parts_.node.set_candidacy(needed_as_leader_ ? core::Candidacy::kLastResort
                                              : core::Candidacy::kNever);
  parts_.on_pause_changed();
}

void Repair::resume() {
  withheld_.reset();
  catching_up_ = false;
  paused_ = false;
  if (damage() == Damage::kNone) needed_as_leader_ = false;
  parts_.node.set_candidacy(core::Candidacy::kUsual);
  parts_.on_pause_changed();
}

void Repair::finish() {
  parts_.damage.set(Damage::kNone);
  damaged_generation_.reset();
  searches_ = failures_ = 0;
  discarded_ = false;
  needed_as_leader_ = false;
  retry_after(base::Duration::zero());
}

void Repair::on_snapshot_installed() {
  finish();
  if (paused()) resume();
}

}  // namespace keelson::native
