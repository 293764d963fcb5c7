#include "backends/native/replication/handover.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/request_timeout.h"

namespace keelson::native {

namespace {

HandoverRule make_handover_rule(const HandoverParts& parts) {
  const uint64_t election_ticks = parts.node.raft().config().election_ticks;
  const auto request_ticks = static_cast<uint64_t>(
      base::request_timeout(parts.options.election_timeout) / parts.options.heartbeat);
  return {election_ticks, std::max(request_ticks, 2 * election_ticks)};
}

TrialResult trial_result_of(const absl::Status& outcome, bool quick) {
  if (!outcome.ok()) return TrialResult::kLost;
  return quick ? TrialResult::kWon : TrialResult::kWonSlowly;
}

}  // namespace

Handover::Handover(const HandoverParts& parts) : parts_(parts), rule_(make_handover_rule(parts)) {}

bool Handover::due() const {
  if (parts_.node.next_tick() != next_tick_) return true;
  return next_tick_ && parts_.system.clock.now() >= *next_tick_;
}

void Handover::step() {
  next_tick_ = parts_.node.next_tick();
  connected_voters_ = count_connected_voters();
  if (!parts_.node.leads()) {
    better_connected_ = MemberId();
    for (auto& [voter, request] : trials_) request.result = TrialResult::kNone;
    return rule_.tick_as_follower();
  }
  survey_links();
  carry_out(rule_.tick(take_facts()));
}

LeaderFacts Handover::take_facts() {
  const core::Raft& raft = parts_.node.raft();
  LeaderFacts facts{.term = raft.term(),
                    .commit = raft.commit(),
                    .last = raft.log().last().index,
                    .saving_since = parts_.queue.busy_since(),
                    .clients_wait = parts_.node.clients_wait_for_disk(),
                    .better_connected = better_connected_};
  for (const MemberId id : raft.members().voters()) {
    if (id == raft.config().self) continue;
    const core::Progress* peer = raft.progress(id);
    KEELSON_CHECK(peer != nullptr, "a leader tracks every other voter");
    facts.voters.push_back(
        {id, peer->match(), std::exchange(trials_[id].result, TrialResult::kNone)});
  }
  return facts;
}

void Handover::carry_out(const HandoverDecision& decision) {
  if (decision.begins != HandoverCause::kNone) report(decision);
  parts_.node.set_draining(decision.action == HandoverAction::kTransfer);
  if (decision.action == HandoverAction::kAskForTrials) ask_for_trials();
  // On every tick, because Raft ends a transfer after one election timeout.
  if (decision.action == HandoverAction::kTransfer)
    parts_.node.transfer_leadership(decision.successor, [](node::TransferResult) {});
}

void Handover::report(const HandoverDecision& decision) const {
  const bool stalled = decision.begins == HandoverCause::kDiskStalled;
  (stalled ? parts_.metrics.stall_handovers : parts_.metrics.link_handovers).add();
  KEELSON_LOG(
      parts_.system.logger, kWarn, "handing over the leadership",
      {"to", base::hex_id(decision.successor.value())},
      {"reason", stalled ? "this member's disk has stalled" : "that member reaches more voters"});
}

// --- Trial elections ---

void Handover::ask_for_trials() {
  const core::Raft& raft = parts_.node.raft();
  // A little longer than the voter tries.
  const base::Duration timeout =
      base::request_timeout(parts_.options.election_timeout) + parts_.options.election_timeout;
  for (const auto& [id, member] : parts_.members.roster().members) {
    const core::Progress* peer = raft.progress(id);
    if (member.is_learner || peer == nullptr) continue;
    // One that needs a snapshot could not catch up while the cluster's writes wait.
    if (peer->match() < raft.log().before().index) continue;
    TrialRequest& request = trials_[id];
    if (request.in_flight_since || parts_.system.clock.now() < request.next) continue;
    request.in_flight_since = parts_.system.clock.now();
    auto done = [this, voter = id, term = raft.term()](absl::Status outcome) {
      parts_.inbox.run(
          [this, voter, term, outcome = std::move(outcome)] { on_trial(voter, term, outcome); });
    };
    parts_.network.ask_for_trial(member.peer_urls, raft.term(), timeout, std::move(done));
  }
}

void Handover::on_trial(MemberId voter, Term term, const absl::Status& outcome) {
  TrialRequest& request = trials_[voter];
  KEELSON_CHECK(request.in_flight_since.has_value(), "a request is answered once");
  const base::Duration took = parts_.system.clock.now() - *request.in_flight_since;
  request.in_flight_since.reset();
  // Soon enough that the next result can arrive while this one still counts.
  request.next = parts_.system.clock.now() + parts_.options.election_timeout / 2;
  if (term != parts_.node.raft().term()) return;
  request.result = trial_result_of(outcome, /*quick=*/took <= parts_.options.election_timeout);
}

// --- Links ---

bool Handover::is_connected(MemberId voter) const {
  const core::Raft& raft = parts_.node.raft();
  if (voter == raft.config().self || parts_.network.active_since(voter)) return true;
  const core::Progress* peer = raft.progress(voter);
  return peer != nullptr && peer->recently_active();
}

size_t Handover::count_connected_voters() const {
  const auto connected = [this](MemberId voter) { return is_connected(voter); };
  return static_cast<size_t>(
      std::ranges::count_if(parts_.node.raft().members().voters(), connected));
}

// While this leader lacks a voter, it asks the others how many they reach. That is only the motive
// for a handover; the evidence is a trial.
void Handover::survey_links() {
  const core::Raft& raft = parts_.node.raft();
  if (connected_voters_ == raft.members().voters().size()) {
    better_connected_ = MemberId();
    return;
  }
  const base::MonotonicTime now = parts_.system.clock.now();
  if (survey_in_flight_ || now < next_survey_) return;
  survey_in_flight_ = true;
  next_survey_ = now + parts_.options.election_timeout;
  std::vector<std::vector<std::string>> peers;
  for (const auto& [id, member] : parts_.members.roster().members) {
    const core::Progress* peer = raft.progress(id);
    if (member.is_learner || peer == nullptr) continue;
    const bool is_current = peer->match() >= raft.log().before().index;
    if (is_current && parts_.network.active_since(id)) peers.push_back(member.peer_urls);
  }
  auto done = [this, own_count = connected_voters_](node::Network::DiskReports reports) {
    parts_.inbox.run(
        [this, own_count, reports = std::move(reports)] { on_survey(own_count, reports); });
  };
  parts_.network.ask_about_disks(peers, std::move(done));
}

void Handover::on_survey(size_t own_count, const node::Network::DiskReports& reports) {
  KEELSON_CHECK(survey_in_flight_, "a survey is answered once");
  survey_in_flight_ = false;
  better_connected_ = MemberId();
  size_t best_count = own_count;
  for (const absl::StatusOr<node::DiskReport>& report : reports) {
    if (!report.ok() || report->connected_voters <= best_count) continue;
    best_count = report->connected_voters;
    better_connected_ = report->member;
  }
}

}  // namespace keelson::native
