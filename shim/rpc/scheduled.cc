#include "shim/rpc/scheduled.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "shim/rpc/answer.h"
#include "shim/rpc/large_range.h"
#include "shim/scheduler/scheduler.h"

namespace keelson::rpc {
namespace {

using scheduler::Ticket;
using scheduler::Work;

// Adds up the work of a request. Both branches of a transaction count.
struct WorkEstimate {
  void operator()(const model::RangeRequest& range) {
    const bool reads_all = range.limit <= 0 || range.sort_order == model::SortOrder::kDescend ||
                           range.sort_target != model::SortTarget::kKey ||
                           (range.min_mod_revision | range.max_mod_revision |
                            range.min_create_revision | range.max_create_revision) != 0;
    add(range.range(), range.count_only ? 1 : reads_all ? INT64_MAX : range.limit);
  }
  void operator()(const model::PutRequest& put) {
    work.writes = true;
    add({put.key, {}});
  }
  void operator()(const model::DeleteRangeRequest& deletion) {
    work.writes = true;
    add(deletion.range());
  }
  void operator()(const model::TxnRequest& txn) {
    for (const model::Compare& compare : txn.compare) add(compare.range());
    for (const model::RequestOp& op : txn.success) std::visit(*this, op);
    for (const model::RequestOp& op : txn.failure) std::visit(*this, op);
  }
  void operator()(const std::unique_ptr<model::TxnRequest>& nested) {
    work.writes = true;  // as in etcd, it goes through the log whatever it does
    (*this)(*nested);
  }
  void operator()(const auto&) { work.writes = true; }

  void add(model::KeyRange range, int64_t limit = INT64_MAX) {
    if (work.key.empty()) work.key = range.key;
    work.keys += range.single() || limit == 1 ? 1 : std::min(limit, store.count_keys(range));
  }

  model::Store& store;
  Work work = {};
};

// Calls `start` with the call and its seats, now or on a thread of the scheduler.
// REQUIRES: moving `start` leaves `user` and the key of `work` valid.
void start_in_turn(ServiceContext& context, transport::CallPtr call, std::string_view user,
                   const Work& work, auto start) {
  if (context.scheduler == nullptr) return start(std::move(call), Ticket());
  const scheduler::Caller caller(user, call->peer());
  if (Ticket ticket = context.scheduler->try_start(caller.id, work)) [[likely]]
    return start(std::move(call), std::move(ticket));
  auto job = [&context, call = std::move(call), start = std::move(start)](model::Error error,
                                                                          Ticket ticket) mutable {
    const auto deadline = call->deadline();
    if (call->cancelled()) error = model::Error::kCanceled;
    if (deadline && *deadline <= context.clock.now())
      error = model::Error::kContextDeadlineExceeded;
    if (error != model::Error::kNone) return fail(*call, error);
    start(std::move(call), std::move(ticket));
  };
  context.scheduler->enqueue(caller, work, std::move(job));
}

// A list passes its read barrier before it takes a seat, since those that wait for a leader must
// not hold up the others. The state only gets newer, so `start` then reads as if serializable.
void start_after_barrier(ServiceContext& context, transport::CallPtr call, std::string_view user,
                         const Work& work, auto start) {
  context.store.read_barrier([&context, call = std::move(call), user, work,
                              start = std::move(start)](model::Error error) mutable {
    if (error != model::Error::kNone) return fail(*call, error);
    start_in_turn(context, std::move(call), user, work, std::move(start));
  });
}

// True if that has changed it. REQUIRES: it has only ranges.
bool make_serializable(model::TxnRequest& txn) {
  bool changed = false;
  for (auto* branch : {&txn.success, &txn.failure}) {
    for (model::RequestOp& op : *branch)
      changed |= !std::exchange(std::get<model::RangeRequest>(op).serializable, true);
  }
  return changed;
}

auto release_and_answer(ServiceContext& context, transport::CallPtr call, Ticket ticket) {
  return
      [&context, call = std::move(call), ticket = std::move(ticket)](model::Reply reply) mutable {
        ticket.release();
        answer(*call, context, std::move(reply));
      };
}

// A Range that waits, and what it points to.
struct WaitingRange {
  WaitingRange(const model::RangeRequest& decoded, auth::Identity user, const base::Peer& peer)
      : identity(std::move(user)), caller(identity.caller(&peer)), request(decoded) {
    keys.append(decoded.key).append(decoded.range_end);
    request.key = std::string_view(keys).substr(0, decoded.key.size());
    request.range_end = std::string_view(keys).substr(decoded.key.size());
    request.caller = &caller;
  }

  std::string keys;
  const auth::Identity identity;
  const model::Caller caller;
  model::RangeRequest request;
};

}  // namespace

void schedule_command(ServiceContext& context, transport::CallPtr call, model::Command&& command) {
  // These free space, and a physical compaction takes long by itself.
  if (std::holds_alternative<model::CompactionRequest>(command.body) ||
      std::holds_alternative<model::LeaseRevokeRequest>(command.body))
    return context.store.propose(std::move(command),
                                 release_and_answer(context, std::move(call), {}));
  WorkEstimate estimate{context.store};
  std::visit(estimate, command.body);
  estimate.work.bytes = command.storage->size();
  const std::string_view user = command.caller.user;
  const Work& work = estimate.work;
  const bool barrier = context.scheduler != nullptr && work.is_list() &&
                       make_serializable(std::get<model::TxnRequest>(command.body));
  auto start = [&context, command = std::move(command)](auto started, Ticket ticket) mutable {
    context.store.propose(std::move(command),
                          release_and_answer(context, std::move(started), std::move(ticket)));
  };
  if (barrier) return start_after_barrier(context, std::move(call), user, work, std::move(start));
  start_in_turn(context, std::move(call), user, work, std::move(start));
}

void schedule_range(ServiceContext& context, transport::CallPtr call, model::RangeRequest request,
                    const auth::Identity& identity) {
  using Wait = model::Store::Wait;
  WorkEstimate estimate{context.store};
  estimate(request);
  estimate.work.bytes = request.key.size() + request.range_end.size();
  request.share_records = true;
  Wait wait = Wait::kBarrier;
  const bool queued_list = context.scheduler != nullptr && estimate.work.is_list();
  const bool barrier = queued_list && !std::exchange(request.serializable, true);
  if (!queued_list) {
    const model::Caller caller = identity.caller(&call->peer());
    request.caller = &caller;
    model::Reply reply;
    wait = context.store.range_now(request, reply);
    if (can_answer_in_parts(request, reply.error)) wait = Wait::kDisk;
    if (wait == Wait::kNothing) return answer(*call, context, std::move(reply));
  }
  auto waiting = std::make_unique<WaitingRange>(request, identity, call->peer());
  const std::string_view user = waiting->identity.user;
  estimate.work.key = waiting->request.key;
  auto start = [&context, wait, waiting = std::move(waiting)](auto started, Ticket ticket) mutable {
    const model::RangeRequest& range = waiting->request;
    auto done = [&context, call = std::move(started), ticket = std::move(ticket),
                 keep = std::move(waiting)](model::Reply reply) mutable {
      ticket.release();
      const model::RangeRequest& asked = keep->request;
      if (can_answer_in_parts(asked, reply.error)) [[unlikely]]
        return answer_in_parts(context, std::move(call), asked, std::move(keep));
      answer(*call, context, std::move(reply));
    };
    if (wait == Wait::kDisk) return context.store.range_from_disk(range, std::move(done));
    context.store.range(range, std::move(done));
  };
  if (barrier)
    return start_after_barrier(context, std::move(call), user, estimate.work, std::move(start));
  start_in_turn(context, std::move(call), user, estimate.work, std::move(start));
}

}  // namespace keelson::rpc
