#include "backends/state/store/lease/leases.h"

#include <algorithm>
#include <utility>

#include "api/base/wire.h"

namespace keelson::store {
namespace {

constexpr size_t kMaxExpired = 500;  // per scan, as etcd
// A scan's interval: who comes later finds what the one before did.
constexpr base::Duration kStep = std::chrono::milliseconds(500);
constexpr int kMaxRank = 4;

void fail(LeaseCall call, model::Error error) {
  model::LeaseReply reply;
  reply.error = error;
  std::move(call.done)(std::move(reply));
}

// The same or the next leader may succeed where an attempt ended with this error.
bool retryable(model::Error error) {
  return error == model::Error::kNoLeader || error == model::Error::kLeaderChanged ||
         error == model::Error::kNotPrimaryLessor || error == model::Error::kTimeout;
}

}  // namespace

Leases::Leases(Common& common, Reads& reads, Propose propose, ProposeAsLeader as_leader)
    : common_(common),
      reads_(reads),
      propose_(std::move(propose)),
      propose_as_leader_(std::move(as_leader)),
      checkpoints_(common, propose_as_leader_) {}

void Leases::keep_alive(LeaseId id, base::Done<model::LeaseReply> done) {
  route({{id, true, false}, common_.parts.clock.now(), std::move(done)});
}

void Leases::time_to_live(LeaseId id, bool keys, base::Done<model::LeaseReply> done) {
  route({{id, false, keys}, common_.parts.clock.now(), std::move(done)});
}

// Every attempt at a call starts here.
void Leases::route(LeaseCall call) {
  if (common_.stopped) return fail(std::move(call), model::Error::kStopped);
  if (common_.leaderless) return serve_leaderless(std::move(call));
  const LeaderState state = common_.log_state.leader();
  const uint64_t leadership = state.reports;
  if (std::exchange(call.leadership, leadership) != leadership) call.confirmed = false;
  if (leaderships_applied_ != leadership) {
    // A new leader's deadlines are stale until lead() has reset them.
    const LeaseId id = call.request.id;
    retry_later(std::move(call));
    if (leaderships_applied_ >= leadership) retry_now(id);
    return;
  }
  if (!state.has_leader()) return retry_later(std::move(call));
  if (state.is_leader) {
    call.term = state.term;
    if (call.confirmed || common_.parts.log.sole_writer()) return serve(std::move(call));
    return confirm_leadership(std::move(call));
  }
  if (!common_.options.members.ask_lease) {
    if (call.request.renew) return fail(std::move(call), model::Error::kNotPrimaryLessor);
    return read_after_barrier(std::move(call));
  }
  if (const auto leader = other_leader()) return forward(*leader, std::move(call));
  retry_later(std::move(call));
}

void Leases::forward(const model::Member& leader, LeaseCall call) {
  const LeaseQuestion request = call.request;
  common_.options.members.ask_lease(
      leader, request, [this, call = std::move(call)](model::LeaseReply reply) mutable {
        if (retryable(reply.error)) return retry_later(std::move(call));
        {
          EngineSlot::Reading engine = common_.slot.read();
          reply.revision = engine->revision();
          reply.term = engine->applied_term();
        }
        std::move(call.done)(std::move(reply));
      });
}

// A paused or partitioned leader may have been replaced, and a follower may have acknowledged a
// grant or revoke that the leader has not applied yet. The barrier rules out both.
void Leases::confirm_leadership(LeaseCall call) {
  reads_.barrier([this, call = std::move(call)](model::Error error) mutable {
    if (retryable(error)) return retry_later(std::move(call));
    if (error != model::Error::kNone) return fail(std::move(call), error);
    call.confirmed = true;
    route(std::move(call));
  });
}

// Queues the call for the next try_again(), or fails it if the request timeout has passed.
void Leases::retry_later(LeaseCall call) {
  if (common_.parts.clock.now() - call.started >= common_.request_timeout()) {
    return fail(std::move(call), common_.log_state.leader().has_leader() ? model::Error::kTimeout
                                                                         : model::Error::kNoLeader);
  }
  const LeaseId id = call.request.id;
  const uint64_t leadership = call.leadership;
  renewals_.add(std::move(call));
  // The try_again() for a stop or a newer leader may have run already.
  if (common_.stopped || leaderships_applied_ > leadership) retry_now(id);
}

void Leases::retry_now(LeaseId id) {
  for (LeaseCall& call : renewals_.take(id)) route(std::move(call));
}

void Leases::try_again() {
  for (LeaseCall& call : renewals_.take_all()) route(std::move(call));
}

// Runs at the confirmed leader.
void Leases::serve(LeaseCall call) {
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
void Leases::serve_leaderless(LeaseCall call) {
  const LeaderState state = common_.log_state.leader();
  if (!state.has_leader()) return fail(std::move(call), model::Error::kNoLeader);
  if (!call.request.renew) return read_after_barrier(std::move(call));
  if (!state.is_leader) return fail(std::move(call), model::Error::kNotPrimaryLessor);
  keep_alive_in_log(call.request.id, std::move(call.done));
}

void Leases::read_after_barrier(LeaseCall call) {
  reads_.barrier([this, call = std::move(call)](model::Error error) mutable {
    if (error != model::Error::kNone) return fail(std::move(call), error);
    std::move(call.done)(read(call.request));
  });
}

model::LeaseReply Leases::read(const LeaseQuestion& request) {
  EngineSlot::Reading engine = common_.slot.read();
  model::LeaseReply reply;
  reply.revision = engine->revision();
  reply.term = engine->applied_term();
  if (request.keys && engine->is_placeholder()) reply.error = engine::kKeysReleased;
  reply.lease = engine->lease_info(request.id, request.keys, common_.parts.clock.now());
  return reply;
}

// Renews a lease of a log with a leader and fills in the answer.
engine::LeaseRenewal Leases::renew(LeaseId id, model::LeaseReply& reply) {
  EngineSlot::Reading engine = common_.slot.read();
  reply.revision = engine->revision();
  reply.term = engine->applied_term();
  engine::LeaseRenewal renewal = engine->renew_lease(id, common_.parts.clock.now());
  reply.lease.id = id;
  if (renewal.ttl < 0 || renewal.expired) return renewal;
  reply.lease.granted_ttl = reply.lease.remaining_ttl = renewal.ttl;
  common_.metrics.leases_renewed.add();
  return renewal;
}

// "Gone" may only be said of a lease whose keys are gone: whoever hears it acts on that (etcd:
// lessor.Renew waits for the revoke).
void Leases::await_revoke(LeaseCall call) {
  const LeaseId id = call.request.id;
  retry_later(std::move(call));
  // The revoke may have come between the look before and the addition.
  const bool revoked = !common_.slot.read()->lease_exists(id);
  if (revoked) retry_now(id);
}

// A remainder is replicated and would count again after a change of leader or a start; clearing it
// at the first renewal only keeps the log free of the others (etcd: lessor.Renew).
void Leases::clear_remainder(model::LeaseReply reply, LeaseCall call) {
  // This entry must follow the checkpoint that it clears.
  if (checkpoints_.proposing()) return retry_later(std::move(call));
  model::LeaseCheckpointRequest request;
  request.checkpoints.push_back({reply.lease.id, 0});
  model::Command command;
  command.body = std::move(request);
  // Only in this term: the next leader sets its deadline from the remainder that it finds.
  const Term term = call.term;
  propose_as_leader_(std::move(command), term,
                     [this, reply = std::move(reply),
                      call = std::move(call)](const model::Reply& cleared) mutable {
                       if (retryable(cleared.error)) return retry_later(std::move(call));
                       reply.error = cleared.error;
                       std::move(call.done)(std::move(reply));
                     });
}

std::optional<model::Member> Leases::other_leader() const {
  const MemberId leader = common_.log_state.leader().leader;
  for (const model::Member& member : common_.slot.read()->members()) {
    if (member.id == leader && leader != common_.self()) return member;
  }
  return std::nullopt;
}

// Where nobody leads, a renewal counts from its place in the log on.
void Leases::keep_alive_in_log(LeaseId id, base::Done<model::LeaseReply> done) {
  model::Command command;
  command.body = model::LeaseKeepAliveRequest{id};
  propose_(std::move(command), [this, id, done = std::move(done)](model::Reply answer) mutable {
    model::LeaseReply reply;
    reply.error = answer.error;
    reply.revision = answer.revision;
    reply.term = answer.term;
    reply.lease.id = id;
    // LeaseKeepAliveResponse{header 1, ID 2, TTL 3}; empty when there is no such lease.
    base::wire::Reader reader(answer.body);
    while (reader.next()) {
      if (reader.field() == 3) {
        reply.lease.granted_ttl = reply.lease.remaining_ttl = reader.integer();
      }
    }
    if (reply.lease.remaining_ttl >= 0) common_.metrics.leases_renewed.add();
    std::move(done)(std::move(reply));
  });
}

// A partitioned etcd leader renews leases until CheckQuorum deposes it, which takes up to two
// election timeouts. etcd's election uses up one of them, so it extends leases by the other. Our
// election may end after a few heartbeats, so the extension has to cover both.
void Leases::rearm(base::MonotonicTime now) {
  engine::Engine& engine = common_.slot.writer();
  const bool has_peers = !common_.leaderless && engine.members().size() > 1;
  engine.rearm_leases(now, (has_peers ? 2 : 1) * common_.options.election_timeout);
  checkpoints_.restart(now);
}

void Leases::lead(const backends::Leadership& leadership, base::MonotonicTime now) {
  if (leadership.is_leader) rearm(now);
  ++leaderships_applied_;
}

void Leases::begin_term(Term term, base::MonotonicTime now) {
  if (std::exchange(begun_, term) == term) return;
  if (common_.log_state.leader().is_leader) rearm(now);
}

base::Duration Leases::delay() {
  if (!common_.leaderless) return base::Duration(0);
  int rank = 0;
  for (const model::Member& member : common_.database->live_members()) {
    if (member.id < common_.self()) ++rank;
  }
  return std::min(rank, kMaxRank) * kStep;
}

void Leases::expire(base::MonotonicTime now) {
  const LeaderState state = common_.log_state.leader();
  if (!state.is_leader || leaderships_applied_ != state.reports) return;
  const Term term = state.term;
  checkpoints_.tick(now, term);
  const base::Duration later = delay();
  if (now.since_start < later) return;
  for (const engine::ExpiredLease& lease : common_.slot.writer().expired_leases(
           {now.since_start - later}, kMaxExpired, common_.request_timeout())) {
    const auto done = [this](const model::Reply& reply) {
      if (reply.error == model::Error::kNone) common_.metrics.leases_expired.add();
    };
    model::Command command;
    if (common_.leaderless) {
      command.body = model::LeaseExpireRequest{lease.id, lease.renewal};
      propose_(std::move(command), done);
    } else {
      // Under the next leader it may have been renewed.
      command.body = model::LeaseRevokeRequest{.id = lease.id};
      propose_as_leader_(std::move(command), term, done);
    }
  }
}

}  // namespace keelson::store
