#include "backends/state/store/write/proposals.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/seconds.h"
#include "backends/contract/formats/request_ids.h"
#include "backends/state/engine/command_codec.h"

namespace keelson::store {
namespace {

void refuse(base::Done<model::Reply>& done, model::Error error) {
  std::move(done)(model::Reply::failed(error));
}

}  // namespace

Proposals::Proposals(Common& common)
    : common_(common),
      pending_({common.options.limits.max_queued_proposals, common.options.max_queued_bytes,
                common.options.prioritize_revokes}) {}

Propose Proposals::proposer() {
  return [this](model::Command command, base::Done<model::Reply> done) {
    submit(std::move(command), std::move(done));
  };
}

ProposeAsLeader Proposals::proposer_as_leader() {
  return [this](model::Command command, Term term, base::Done<model::Reply> done) {
    submit(std::move(command), std::move(done), term);
  };
}

void Proposals::begin_ids(MemberId member) {
  request_ids_ = backends::first_request_id(member, common_.parts.clock.wall());
}

void Proposals::submit(model::Command command, base::Done<model::Reply> done, Term only_in) {
  backends::Proposal proposal;
  proposal.only_in = only_in;
  if (const auto* change = std::get_if<model::MembershipChange>(&command.body)) {
    proposal.change = std::make_shared<const model::MembershipChange>(*change);
  } else {
    engine::encode_command(command, next_request_id(), proposal.data);
  }
  if (proposal.data.size() > common_.options.limits.max_request_bytes) {
    return refuse(done, model::Error::kRequestTooLarge);
  }
  Pending pending{std::move(command), std::move(done), common_.parts.clock.now(),
                  proposal.data.size()};
  proposal.id = pending_.add(pending);
  if (proposal.id == 0) {
    common_.metrics.proposals_failed.add();
    return refuse(pending.done, model::Error::kRequestTooManyRequests);
  }
  const backends::ProposalId id = proposal.id;
  std::vector<backends::Proposal> one;
  one.push_back(std::move(proposal));
  common_.parts.log.append(std::move(one));
  if (!common_.stopped) [[likely]]
    return;
  // The store may have swept the table before this proposal came into it.
  std::optional<Pending> left = pending_.taker().take(id);
  if (left && left->done) refuse(left->done, model::Error::kStopped);
}

void Proposals::answer_failed(Pending& pending, base::MonotonicTime now, model::Error error) {
  common_.metrics.requested(pending.command, false, base::seconds(now - pending.started));
  if (pending.done) refuse(pending.done, error);
}

void Proposals::fail(std::span<const backends::ProposalId> proposals, backends::AppendFailure why) {
  // What waits behind a stuck append is refused without moving anything.
  if (why != backends::AppendFailure::kRefused) heard();
  std::vector<Pending> lost;
  {
    PendingTable::Taker taker = pending_.taker();
    for (backends::ProposalId id : proposals) {
      if (std::optional<Pending> mine = taker.take(id)) lost.push_back(std::move(*mine));
    }
  }
  // Refused is "surely not done" and unknown is "wait for it or look": a client must be able to
  // tell.
  const model::Error error = why == backends::AppendFailure::kRefused ? model::Error::kNoLeader
                             : common_.stopped                        ? model::Error::kStopped
                                                                      : model::Error::kTimeout;
  common_.metrics.proposals_failed.add(lost.size());
  const base::MonotonicTime now = common_.parts.clock.now();
  for (Pending& pending : lost) answer_failed(pending, now, error);
}

void Proposals::expire(base::MonotonicTime now) {
  if (now.since_start < common_.request_timeout()) return;
  const uint64_t told = outcomes_told_;  // before: an outcome that comes meanwhile counts
  for (Pending& pending : pending_.expire({now.since_start - common_.request_timeout()})) {
    stuck_since_ = told;
    common_.metrics.proposals_failed.add();
    answer_failed(pending, now, model::Error::kTimeout);
  }
}

void Proposals::end_all() {
  for (Pending& pending : pending_.take_all()) {
    if (pending.done) refuse(pending.done, model::Error::kStopped);
  }
}

}  // namespace keelson::store
