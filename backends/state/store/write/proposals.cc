#include "backends/state/store/write/proposals.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "backends/contract/formats/request_ids.h"
#include "backends/state/engine/command_codec.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {
namespace {

void respond(base::Done<model::Reply>& done, model::Error error) {
  std::move(done)(model::Reply::failed(error));
}

model::Error error_of(backends::AppendFailure why, const model::Command& command, bool stopped) {
  switch (why) {
    case backends::AppendFailure::kRefused:
      return model::Error::kNoLeader;
    case backends::AppendFailure::kNoSpace:
      // This raises no alarm, which would also stop the smaller writes that still fit.
      // A delete is refused only with the rest of its batch, so its client should try again.
      return space_cost(command) > 0 ? model::Error::kNoSpace : model::Error::kNoLeader;
    case backends::AppendFailure::kUnknown:
      break;
  }
  return stopped ? model::Error::kStopped : model::Error::kTimeout;
}

}  // namespace

Proposals::Proposals(const Environment& env, backends::Log& log, const LocalMember& member)
    : env_(env),
      log_(log),
      member_(member),
      pending_({env.options.limits.max_queued_proposals, env.options.max_queued_bytes,
                env.options.prioritize_revokes}) {}

void Proposals::start() {
  KEELSON_CHECK(member_.id() != MemberId(), "request IDs contain the member's ID");
  request_ids_ = backends::first_request_id(member_.id(), env_.clock.wall());
}

void Proposals::stop() {
  KEELSON_CHECK(member_.stopped(), "proposals that come later must see the stop");
  for (Pending& pending : pending_.take_all()) respond(pending.done, model::Error::kStopped);
}

void Proposals::propose(model::Command command, base::Done<model::Reply> done, Term only_in) {
  KEELSON_CHECK(done != nullptr, "a proposal has a callback");
  // It may have waited for a leader before it came here, as for a read barrier. Its client may have
  // written the opposite through another member since.
  if (command.is_abandoned()) return respond(done, model::Error::kCanceled);
  std::vector<backends::Proposal> one(1);
  backends::Proposal& proposal = one.front();
  proposal.only_in = only_in;
  if (const auto* change = std::get_if<model::MembershipChange>(&command.body)) {
    proposal.change = std::make_shared<const model::MembershipChange>(*change);
  } else {
    // With room for the header, which would otherwise double the buffer that Raft keeps.
    constexpr size_t kHeaderBytes = 48;
    if (command.storage) proposal.data.reserve(command.storage->size() + kHeaderBytes);
    engine::encode_command(command, next_request_id(), proposal.data);
  }
  if (proposal.data.size() > env_.options.limits.max_request_bytes)
    return respond(done, model::Error::kRequestTooLarge);
  Pending pending{std::move(command), std::move(done), env_.clock.now(), proposal.data.size()};
  const backends::ProposalId id = proposal.id = pending_.add(pending);
  if (id == 0) {
    env_.metrics.proposals_failed.add();
    return respond(pending.done, model::Error::kRequestTooManyRequests);
  }
  log_.append(std::move(one));
  if (!member_.stopped()) [[likely]]
    return;
  // stop() may have emptied the table before this proposal was added.
  std::optional<Pending> left = pending_.taker().take(id);
  if (left) respond(left->done, model::Error::kStopped);
}

void Proposals::count_and_fail(Pending& pending, base::MonotonicTime now, model::Error error) {
  env_.metrics.proposals_failed.add();
  env_.metrics.requested(pending.command, false, base::seconds(now - pending.started));
  respond(pending.done, error);
}

void Proposals::fail(std::span<const backends::ProposalId> proposals, backends::AppendFailure why) {
  // A log also refuses the proposals that queue up while an append is stuck.
  if (why == backends::AppendFailure::kUnknown) on_log_progress();
  std::vector<Pending> failed;
  {
    PendingTable::Taker taker = pending_.taker();
    for (const backends::ProposalId id : proposals) {
      if (std::optional<Pending> own = taker.take(id)) failed.push_back(std::move(*own));
    }
  }
  const bool stopped = member_.stopped();
  const base::MonotonicTime now = env_.clock.now();
  for (Pending& pending : failed)
    count_and_fail(pending, now, error_of(why, pending.command, stopped));
}

void Proposals::expire(base::MonotonicTime now) {
  if (now.since_start < env_.request_timeout()) return;
  const uint64_t progress = progress_;  // read first, so that progress during the loop counts
  for (Pending& pending : pending_.expire({now.since_start - env_.request_timeout()})) {
    progress_at_timeout_ = progress;
    count_and_fail(pending, now, model::Error::kTimeout);
  }
}

}  // namespace keelson::store
