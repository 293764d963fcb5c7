#include "backends/state/store/lease/leases.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/wire.h"

namespace keelson::store {
namespace {

constexpr size_t kMaxExpired = 500;  // per scan, as etcd
// The interval of the scans, so that an instance finds the work of the previous one done.
constexpr base::Duration kBackoffStep = std::chrono::milliseconds(500);
constexpr int kMaxRank = 4;

// The same or the next leader may succeed where an attempt ended with this error.
bool retryable(model::Error error) {
  return error == model::Error::kNoLeader || error == model::Error::kLeaderChanged ||
         error == model::Error::kNotPrimaryLessor || error == model::Error::kTimeout;
}

}  // namespace

void Leases::fail(Call call, model::Error error) {
  model::LeaseReply reply;
  reply.error = error;
  std::move(call.done)(std::move(reply));
}

void Leases::keep_alive(LeaseId id, base::Done<model::LeaseReply> done) {
  route({{id, true, false}, env_.clock.now(), std::move(done)});
}

void Leases::time_to_live(LeaseId id, bool keys, base::Done<model::LeaseReply> done) {
  route({{id, false, keys}, env_.clock.now(), std::move(done)});
}

// Every attempt at a call starts here.
void Leases::route(Call call) {
  if (deps_.member.stopped()) return fail(std::move(call), model::Error::kStopped);
  if (deps_.member.leaderless()) return serve_leaderless(std::move(call));
  const LeaderState state = deps_.log_state.leader();
  if (std::exchange(call.leader, state).reports != state.reports) call.confirmed = false;
  if (!state.settled() || !state.has_leader()) return retry_later(std::move(call));
  if (state.is_leader) {
    if (call.confirmed || deps_.log.sole_writer()) return serve(std::move(call));
    return confirm_leadership(std::move(call));
  }
  if (!env_.options.members.ask_lease) {
    if (call.request.renew) return fail(std::move(call), model::Error::kNotPrimaryLessor);
    return read_after_barrier(std::move(call));
  }
  const std::vector<model::Member> members = deps_.slot.read()->members();
  const auto leader = std::ranges::find(members, state.leader, &model::Member::id);
  if (leader == members.end() || leader->id == deps_.member.id())
    return retry_later(std::move(call));
  forward(*leader, std::move(call));
}

void Leases::forward(const model::Member& leader, Call call) {
  const LeaseQuestion request = call.request;
  env_.options.members.ask_lease(leader, request,
                                 [this, call = std::move(call)](model::LeaseReply reply) mutable {
                                   if (retryable(reply.error)) return retry_later(std::move(call));
                                   {
                                     EngineSlot::Reading engine = deps_.slot.read();
                                     reply.revision = engine->revision();
                                     reply.term = engine->applied_term();
                                   }
                                   std::move(call.done)(std::move(reply));
                                 });
}

// A paused or partitioned leader may have been replaced, and a follower may have acknowledged a
// grant or revoke that the leader has not applied yet. The barrier rules out both.
void Leases::confirm_leadership(Call call) {
  if (call.request.renew) begin_confirming(call.request.id);
  deps_.barrier.wait([this, call = std::move(call)](model::Error error) mutable {
    if (call.request.renew) end_confirming(call.request.id);
    if (retryable(error)) return retry_later(std::move(call));
    if (error != model::Error::kNone) return fail(std::move(call), error);
    call.confirmed = true;
    route(std::move(call));
  });
}

// Moving a deadline needs no confirmation; only telling the client does.
void Leases::begin_confirming(LeaseId id) {
  (void)deps_.slot.read()->renew_lease(id, env_.clock.now());
  const base::Lock lock(confirming_mutex_);
  confirming_.insert(id);
}

void Leases::end_confirming(LeaseId id) {
  const base::Lock lock(confirming_mutex_);
  confirming_.erase(confirming_.find(id));
}

// A client sends its next renewal only after the response, which may take longer than its TTL.
void Leases::extend_confirming(base::MonotonicTime now) {
  base::Lock lock(confirming_mutex_);
  const std::vector<LeaseId> waiting(confirming_.begin(), confirming_.end());
  lock.unlock();
  for (const LeaseId id : waiting) (void)deps_.slot.read()->renew_lease(id, now);
}

// Queues the call for the next retry_all(), or fails it if the request timeout has passed.
void Leases::retry_later(Call call) {
  if (env_.clock.now() - call.started >= env_.request_timeout()) {
    return fail(std::move(call), deps_.log_state.leader().has_leader() ? model::Error::kTimeout
                                                                       : model::Error::kNoLeader);
  }
  const LeaseId id = call.request.id;
  const uint64_t applied = call.leader.reports_applied;
  waiting_.add(std::move(call));
  // The retry_all() for a stop or a newer leader may have run already.
  if (deps_.member.stopped() || deps_.log_state.leader().reports_applied > applied) retry_now(id);
}

void Leases::retry_now(LeaseId id) {
  const auto of_lease = [id](const Call& call) { return call.request.id == id; };
  for (Call& call : waiting_.take_if(of_lease)) route(std::move(call));
}

void Leases::retry_all() {
  for (Call& call : waiting_.take_all()) route(std::move(call));
}

// Runs at the confirmed leader.
void Leases::serve(Call call) {
  KEELSON_CHECK(call.leader.is_leader && call.leader.settled(), "only a leader has deadlines");
  if (!call.request.renew) return std::move(call.done)(read(call.request));
  model::LeaseReply reply;
  const engine::LeaseRenewal renewal = renew(call.request.id, reply);
  if (renewal.expired) [[unlikely]]
    return await_revoke(std::move(call));
  if (renewal.checkpointed) [[unlikely]]
    return clear_remainder(std::move(reply), std::move(call));
  std::move(call.done)(std::move(reply));
}

// "No leader" here means that the database is unavailable, which no election will change.
void Leases::serve_leaderless(Call call) {
  const LeaderState state = deps_.log_state.leader();
  if (!state.has_leader()) return fail(std::move(call), model::Error::kNoLeader);
  if (!call.request.renew) return read_after_barrier(std::move(call));
  if (!state.is_leader) return fail(std::move(call), model::Error::kNotPrimaryLessor);
  keep_alive_in_log(call.request.id, std::move(call.done));
}

void Leases::read_after_barrier(Call call) {
  deps_.barrier.wait([this, call = std::move(call)](model::Error error) mutable {
    if (error != model::Error::kNone) return fail(std::move(call), error);
    std::move(call.done)(read(call.request));
  });
}

model::LeaseReply Leases::read(const LeaseQuestion& request) {
  EngineSlot::Reading engine = deps_.slot.read();
  model::LeaseReply reply;
  reply.revision = engine->revision();
  reply.term = engine->applied_term();
  if (request.keys && engine->is_placeholder()) reply.error = engine::kKeysReleased;
  reply.lease = engine->lease_info(request.id, request.keys, env_.clock.now());
  int64_t bytes = 0;
  for (const std::string& key : reply.lease.keys) bytes += std::ssize(key);
  base::MemoryBudget* budget = env_.options.memory_budget.get();
  if (budget == nullptr || bytes <= env_.options.unreserved_bytes) return reply;
  reply.memory = budget->try_reserve(bytes);
  if (reply.memory != nullptr) return reply;
  return {
      bytes > budget->capacity() ? model::Error::kResponseExceedsMemory : model::Error::kMemoryBusy,
      0,
      Term(),
      {}};
}

// Renews a lease of a log with a leader and fills in the reply.
engine::LeaseRenewal Leases::renew(LeaseId id, model::LeaseReply& reply) {
  EngineSlot::Reading engine = deps_.slot.read();
  reply.revision = engine->revision();
  reply.term = engine->applied_term();
  engine::LeaseRenewal renewal = engine->renew_lease(id, env_.clock.now());
  reply.lease.id = id;
  if (renewal.ttl < 0 || renewal.expired) return renewal;
  reply.lease.granted_ttl = reply.lease.remaining_ttl = renewal.ttl;
  env_.metrics.leases_renewed.add();
  return renewal;
}

// A client that learns that its lease has expired expects the keys to be gone. So the call waits
// for the revoke, as in etcd's lessor.Renew.
void Leases::await_revoke(Call call) {
  const LeaseId id = call.request.id;
  retry_later(std::move(call));
  // The revoke may have come before the call was queued.
  const bool revoked = !deps_.slot.read()->lease_exists(id);
  if (revoked) retry_now(id);
}

// A checkpointed remaining TTL would apply again after a leader change or a restart. So the first
// renewal clears it through the log, as in etcd's lessor.Renew.
void Leases::clear_remainder(model::LeaseReply reply, Call call) {
  // This entry must follow the checkpoint that it clears.
  if (checkpoints_.proposing()) return retry_later(std::move(call));
  model::LeaseCheckpointRequest request;
  request.checkpoints.push_back({reply.lease.id, 0});
  // Only in this term: the next leader sets its deadline from the remainder that it finds.
  const Term term = call.leader.term;
  deps_.proposer.propose(
      make_command(std::move(request), deps_.authorizer.server_caller()),
      [this, reply = std::move(reply),
       call = std::move(call)](const model::Reply& cleared) mutable {
        if (retryable(cleared.error)) return retry_later(std::move(call));
        reply.error = cleared.error;
        std::move(call.done)(std::move(reply));
      },
      term);
}

// Each instance restarts the TTL when it applies the renewal.
void Leases::keep_alive_in_log(LeaseId id, base::Done<model::LeaseReply> done) {
  auto respond = [this, id, done = std::move(done)](const model::Reply& applied) mutable {
    model::LeaseReply reply;
    reply.error = applied.error;
    reply.revision = applied.revision;
    reply.term = applied.term;
    reply.lease.id = id;
    // LeaseKeepAliveResponse{header 1, ID 2, TTL 3}; empty when there is no such lease.
    base::wire::Reader reader(applied.body);
    while (reader.next()) {
      if (reader.field() == 3) {
        reply.lease.granted_ttl = reply.lease.remaining_ttl = reader.integer();
      }
    }
    if (reply.lease.remaining_ttl >= 0) env_.metrics.leases_renewed.add();
    std::move(done)(std::move(reply));
  };
  deps_.proposer.propose(make_command(model::LeaseKeepAliveRequest{id}), std::move(respond));
}

// A partitioned etcd leader renews leases until CheckQuorum deposes it, which takes up to two
// election timeouts. etcd's election uses up one of them, so it extends leases by the other. Our
// election may end after a few heartbeats, so the extension has to cover both.
void Leases::reset_deadlines(base::MonotonicTime now) {
  engine::Engine& engine = deps_.slot.writer();
  const bool has_peers = !deps_.member.leaderless() && engine.members().size() > 1;
  // A leader that fell silent or was paused may go on in the same term. Its revokes may still
  // commit then, and no barrier waits for them. On a shared database, a renewal cancels an expiry.
  const Term term = deps_.log_state.leader().term;
  const bool is_same_term = std::exchange(deadlines_reset_in_, term) == term;
  const auto proposals = is_same_term && !deps_.member.leaderless()
                             ? engine::LeaseProposals::kPending
                             : engine::LeaseProposals::kSettled;
  engine.rearm_leases(now, (has_peers ? 2 : 1) * env_.options.election_timeout, proposals);
  checkpoints_.restart(now);
}

void Leases::on_empty_entry(Term term, base::MonotonicTime now) {
  if (std::exchange(last_empty_entry_, term) == term) return;
  if (deps_.log_state.leader().is_leader) reset_deadlines(now);
}

base::Duration Leases::backoff() const {
  if (!deps_.member.leaderless()) return base::Duration(0);
  int rank = 0;
  for (const model::Member& member : deps_.member.members(*deps_.slot.read())) {
    if (member.id < deps_.member.id()) ++rank;
  }
  return std::min(rank, kMaxRank) * kBackoffStep;
}

void Leases::expire(base::MonotonicTime now) {
  const LeaderState state = deps_.log_state.leader();
  if (!state.is_leader || !state.settled()) return;
  extend_confirming(now);
  // On a shared database, a checkpoint could overwrite another instance's more recent renewal.
  if (!deps_.member.leaderless()) checkpoints_.tick(now, state.term);
  const base::Duration delay = backoff();
  if (now.since_start < delay) return;
  const auto count = [this](const model::Reply& reply) {
    if (reply.error == model::Error::kNone) env_.metrics.leases_expired.add();
  };
  for (const engine::ExpiredLease& lease : deps_.slot.writer().expired_leases(
           {now.since_start - delay}, kMaxExpired, env_.request_timeout())) {
    if (deps_.member.leaderless()) {
      deps_.proposer.propose(make_command(model::LeaseExpireRequest{lease.id, lease.renewal}),
                             count);
    } else {
      // Only in this term, because the next leader may renew the lease.
      const model::LeaseRevokeRequest revoke{.id = lease.id};
      deps_.proposer.propose(make_command(revoke, deps_.authorizer.server_caller()), count,
                             state.term);
    }
  }
}

}  // namespace keelson::store
