#include "backends/state/store/read/reads.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/model/plain_list.h"
#include "backends/state/store/read/read_queue.h"

namespace keelson::store {
namespace {

using Priority = base::MemoryBudget::Priority;

constexpr size_t kKeyReaders = 16;  // enough to keep a disk's queue busy
constexpr size_t kHistoryReaders = 4;

// Checks the caller, and calls `evaluate` with the engine.
model::Reply read_state(const Reads::Dependencies& deps, engine::Evicted evicted,
                        const model::Caller* caller, const auto& request, const auto& evaluate) {
  const auto read = [&](engine::Engine& engine) {
    const Term term = engine.applied_term();
    engine::Applied result;
    const model::Error denied =
        deps.authorizer.checked_read(engine, caller, request, [&] { result = evaluate(engine); });
    if (denied != model::Error::kNone) [[unlikely]]
      return model::Reply::failed(denied);
    return model::Reply{result.error,
                        result.revision,
                        term,
                        std::move(result.body),
                        {},
                        std::move(result.memory),
                        std::move(result.records)};
  };
  // A read that may wait for the disk must not delay the replacement of the engine.
  return evicted == engine::Evicted::kLoad ? read(*deps.slot.share()) : read(*deps.slot.read());
}

void end_waits_for_memory(const StoreOptions& options) {
  if (options.memory_budget != nullptr)
    options.memory_budget->expire(base::MonotonicTime() + base::Duration::max());
}

bool is_repeated(model::Error error) {
  return error == model::Error::kValueEvicted || error == model::Error::kMemoryBusy;
}

bool reads_one_key(const model::RangeRequest& request) {
  return request.range().single();
}

bool reads_one_key(const model::Command& command) {
  const auto single = [](const model::RequestOp& op) {
    return reads_one_key(std::get<model::RangeRequest>(op));
  };
  const auto& txn = std::get<model::TxnRequest>(command.body);
  const auto compares_one = [](const model::Compare& compare) { return compare.range().single(); };
  return std::ranges::all_of(txn.compare, compares_one) &&
         std::ranges::all_of(txn.success, single) && std::ranges::all_of(txn.failure, single);
}

// Long enough to evict values for it. Waiting for other responses would help nobody.
std::optional<base::Duration> max_memory_wait(const model::RangeRequest& request) {
  if (!request.share_records || !model::is_plain_list(request)) return std::nullopt;
  return std::chrono::milliseconds(100);
}

std::optional<base::Duration> max_memory_wait(const model::Command&) {
  return std::nullopt;
}

// etcd's rule: only a flat list of serializable ranges in both branches needs no barrier.
bool serializable(const std::vector<model::RequestOp>& ops) {
  for (const model::RequestOp& op : ops) {
    const auto* range = std::get_if<model::RangeRequest>(&op);
    if (range == nullptr || !range->serializable) return false;
  }
  return true;
}

// Keeps the engine alive while the cursor reads from it, and measures the stream.
class HeldCursor final : public model::RangeCursor {
 public:
  // Runs a job on a thread that may wait for the disk, once there is memory for so many bytes.
  using PostChunk = std::function<void(int64_t, base::Done<model::Error>)>;

  HeldCursor(std::shared_ptr<EngineLoan> loan, std::unique_ptr<model::RangeCursor> cursor,
             base::Gauge& open, ReadTimer& timer, PostChunk post)
      : open_(open),
        loan_(std::move(loan)),
        cursor_(std::move(cursor)),
        timer_(timer),
        post_(std::move(post)) {
    open_.add(1);
  }
  ~HeldCursor() override {
    timer_.stream_done(spent_, last_);
    open_.add(-1);
  }
  Chunk next(size_t max_keys, size_t max_bytes) override {
    return timed([&] { return cursor_->next(max_keys, max_bytes); });
  }
  void next_from_disk(size_t max_keys, size_t max_bytes, base::Done<Chunk> done) override {
    post_(static_cast<int64_t>(max_bytes), [this, max_keys, max_bytes,
                                            done = std::move(done)](model::Error error) mutable {
      std::move(done)(timed([&] {
        Chunk chunk;
        chunk.error = error;
        if (error != model::Error::kNone) return chunk;
        cursor_->next_from_disk(max_keys, max_bytes, [&](Chunk read) { chunk = std::move(read); });
        return chunk;
      }));
    });
  }
  Summary summarize() override {
    const auto pinned = loan_->get();
    return pinned ? cursor_->summarize() : Summary{.error = engine::kKeysReleased};
  }

 private:
  Chunk timed(absl::FunctionRef<Chunk()> read) {
    base::MonotonicTime begun = timer_.now();
    Chunk chunk;
    chunk.error = engine::kKeysReleased;
    if (const auto pinned = loan_->get()) chunk = read();
    spent_ += timer_.now() - begun;
    last_ = chunk.last;
    return chunk;
  }

  base::Gauge& open_;
  std::shared_ptr<EngineLoan> loan_;
  std::unique_ptr<model::RangeCursor> cursor_;
  ReadTimer& timer_;
  const PostChunk post_;
  base::Duration spent_{0};
  bool last_ = false;
};

}  // namespace

Reads::Reads(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      timer_(env.clock, env.registry),
      key_readers_(env.make_executor({"disk-get", kKeyReaders, kMaxQueuedReads, deps.wake})),
      range_readers_(env.make_executor({"disk-list", kRangeReaders, kMaxQueuedReads, deps.wake})),
      history_readers_(env.make_executor({"disk-watch", kHistoryReaders, kMaxQueuedReads})) {}

void Reads::stop() {
  end_waits_for_memory(env_.options);
  key_readers_.stop();
  range_readers_.stop();
  history_readers_.stop();
}

model::Reply Reads::evaluate(const model::RangeRequest& request, ReadTimer::Read read,
                             engine::Evicted evicted, engine::MemoryTicket* ticket) {
  model::Reply reply =
      read_state(deps_, evicted, request.caller, request,
                 [&](engine::Engine& engine) { return engine.range(request, evicted, ticket); });
  if (is_repeated(reply.error)) return reply;
  env_.metrics.ranges.add();
  timer_.range_done(read, reply.error == model::Error::kNone);
  return reply;
}

model::Reply Reads::evaluate(const model::Command& command, ReadTimer::Read read,
                             engine::Evicted evicted, engine::MemoryTicket* ticket) {
  const auto& txn = std::get<model::TxnRequest>(command.body);
  model::Reply reply =
      read_state(deps_, evicted, &command.caller, txn,
                 [&](engine::Engine& engine) { return engine.read_txn(txn, evicted, ticket); });
  if (is_repeated(reply.error)) return reply;
  env_.metrics.ranges.add(txn.success.size());
  timer_.txn_done(read, reply.error == model::Error::kNone);
  return reply;
}

template <class Request>
void Reads::respond(Request request, ReadTimer::Read read, base::Done<model::Reply> done) {
  model::Reply reply = evaluate(request, read, engine::Evicted::kFail);
  if (reply.error != model::Error::kValueEvicted) return std::move(done)(std::move(reply));
  respond_from_disk(std::move(request), read, std::move(done));
}

template <class Request>
void Reads::respond_from_disk(Request request, ReadTimer::Read read,
                              base::Done<model::Reply> done) {
  base::Executor& readers = reads_one_key(request) ? key_readers_ : range_readers_;
  const MemoryWait wait{.limit = max_memory_wait(request)};
  post_attempt(readers, wait,
               [this, request = std::move(request), read, done = std::move(done)](
                   model::Error error, engine::MemoryTicket& ticket) mutable {
                 model::Reply reply =
                     error != model::Error::kNone
                         ? model::Reply::failed(error)
                         : evaluate(request, read, engine::Evicted::kLoad, &ticket);
                 if (error == model::Error::kNone && reply.error == model::Error::kMemoryBusy)
                   return false;
                 std::move(done)(std::move(reply));
                 return true;
               });
}

void Reads::post_attempt(base::Executor& readers, MemoryWait wait, Attempt attempt,
                         base::Reservation memory, int64_t bytes) {
  post_read(readers, [this, &readers, wait, attempt = std::move(attempt),
                      memory = std::move(memory), bytes](model::Error error) mutable {
    engine::MemoryTicket ticket{.granted = bytes};
    const bool finished = attempt(error, ticket);
    memory.reset();  // a response has its own
    if (finished) return;
    const int64_t wanted =
        bytes == 0 ? ticket.wanted : env_.options.memory_budget->with_room_to_grow(ticket.wanted);
    auto resume = [this, &readers, wait, attempt = std::move(attempt), wanted](
                      base::Reservation granted, model::Error refused) mutable {
      if (granted)
        return post_attempt(readers, wait, std::move(attempt), std::move(granted), wanted);
      engine::MemoryTicket none;
      attempt(refused == model::Error::kWriteExceedsMemory ? model::Error::kResponseExceedsMemory
                                                           : refused,
              none);
    };
    reserve(wanted, std::move(resume), wait.priority, wait.limit);
  });
}

void Reads::preload(model::Command command,
                    absl::AnyInvocable<void(model::Command, model::Error) &&> then) {
  const base::Duration timeout = env_.request_timeout();
  post_read(
      key_readers_,
      [this, deadline = env_.clock.now() + timeout, command = std::move(command),
       then = std::move(then)](model::Error error) mutable {
        if (error == model::Error::kNone) error = deps_.slot.share()->preload(command);
        // A write is not proposed once its client has given up.
        if (error == model::Error::kNone && env_.clock.now() > deadline)
          error = model::Error::kTimeout;
        std::move(then)(std::move(command), error);
      },
      timeout);
}

void Reads::reserve(int64_t bytes,
                    absl::AnyInvocable<void(base::Reservation, model::Error) &&> then,
                    Priority priority, std::optional<base::Duration> max_wait) {
  base::MemoryBudget& budget = *env_.options.memory_budget;
  if (bytes > budget.capacity()) return std::move(then)(nullptr, model::Error::kWriteExceedsMemory);
  if (base::Reservation memory = budget.try_reserve(bytes, priority))
    return std::move(then)(std::move(memory), model::Error::kNone);
  if (KEELSON_INJECTED(env_.options.injected_deadlock == InjectedDeadlock::kRequestWaitsForMemory))
    return;
  // The callback may run wherever a response is freed, even under another component's lock.
  auto hand_over = [this, then = std::move(then)](base::Reservation memory) mutable {
    post_read(key_readers_,
              [then = std::move(then), memory = std::move(memory)](model::Error error) mutable {
                if (error == model::Error::kNone && !memory) error = model::Error::kMemoryBusy;
                if (error != model::Error::kNone) memory.reset();
                std::move(then)(std::move(memory), error);
              });
  };
  budget.reserve(bytes, priority, env_.clock.now() + max_wait.value_or(env_.request_timeout()),
                 std::move(hand_over));
  deps_.wake();
  if (deps_.member.stopped()) end_waits_for_memory(env_.options);
}

void Reads::history_from_disk(const model::HistoryRequest& request,
                              base::Done<model::HistoryChunk> done) {
  post_attempt(history_readers_, {Priority::kLow},
               [this, request, done = std::move(done)](model::Error error,
                                                       engine::MemoryTicket& ticket) mutable {
                 model::HistoryChunk chunk =
                     error == model::Error::kNone
                         ? deps_.slot.share()->history(request, engine::Evicted::kLoad, &ticket)
                         : model::HistoryChunk{error, {}, {}, request.from};
                 if (error == model::Error::kNone && chunk.error == model::Error::kMemoryBusy)
                   return false;
                 std::move(done)(std::move(chunk));
                 return true;
               });
}

void Reads::after_barrier(bool one_key, base::Done<model::Error> done) {
  if (one_key) return deps_.barriers.wait(std::move(done));
  deps_.barriers.wait_for_range(std::move(done));
}

model::Store::Wait Reads::range_now(const model::RangeRequest& request, model::Reply& reply) {
  using enum model::Store::Wait;
  if (!request.serializable && (!deps_.log.sole_writer() || deps_.member.stopped()))
    return kBarrier;
  reply = evaluate(request, timer_.ask(request.range().single()), engine::Evicted::kFail);
  if (reply.error == engine::kKeysReleased) return kBarrier;  // which waits for the new state
  return reply.error == model::Error::kValueEvicted ? kDisk : kNothing;
}

void Reads::range_from_disk(const model::RangeRequest& request, base::Done<model::Reply> done) {
  respond_from_disk(request, timer_.ask(request.range().single()), std::move(done));
}

void Reads::range(const model::RangeRequest& request, base::Done<model::Reply> done) {
  ReadTimer::Read read = timer_.ask(request.range().single());
  if (request.serializable && has_keys()) return respond(request, read, std::move(done));
  after_barrier(request.range().single(),
                [this, request, read, done = std::move(done)](model::Error error) mutable {
                  if (error != model::Error::kNone) {
                    timer_.range_refused(read);
                    return std::move(done)(model::Reply::failed(error));
                  }
                  timer_.begin(read);
                  respond(request, read, std::move(done));
                });
}

void Reads::txn(model::Command command, base::Done<model::Reply> done) {
  ReadTimer::Read read = timer_.ask(false);
  const auto& txn = std::get<model::TxnRequest>(command.body);
  KEELSON_CHECK(engine::Engine::read_only(txn), "a transaction with writes goes through the log");
  if (serializable(txn.success) && serializable(txn.failure) && has_keys()) {
    return respond(std::move(command), read, std::move(done));
  }
  const bool one_key = reads_one_key(command);
  after_barrier(one_key, [this, command = std::move(command), read,
                          done = std::move(done)](model::Error error) mutable {
    if (error != model::Error::kNone) {
      timer_.txn_refused(read);
      return std::move(done)(model::Reply::failed(error));
    }
    respond(std::move(command), read, std::move(done));
  });
}

void Reads::open_stream(const model::RangeRequest& request,
                        base::Done<model::Store::CursorReply> done) {
  env_.metrics.ranges.add();
  std::shared_ptr<EngineLoan> loan = deps_.slot.lend();
  const std::shared_ptr<engine::Engine> engine = loan->get();
  std::unique_ptr<model::RangeCursor> cursor;
  model::Error error = model::Error::kNone;
  const auto read = [&] { error = engine->open_cursor(request, cursor, engine::Evicted::kFail); };
  const model::Error denied =
      engine == nullptr ? engine::kKeysReleased
                        : deps_.authorizer.checked_read(*engine, request.caller, request, read);
  if (denied != model::Error::kNone) error = denied;
  if (error != model::Error::kNone) {
    timer_.stream_done(base::Duration(0), false);
    return std::move(done)(model::Store::CursorReply{error, nullptr});
  }
  const auto post = [this](int64_t bytes, base::Done<model::Error> job) {
    post_attempt(range_readers_, {},
                 [this, bytes, job = std::move(job)](model::Error late,
                                                     engine::MemoryTicket& ticket) mutable {
                   const auto& budget = env_.options.memory_budget;
                   if (late == model::Error::kNone && budget != nullptr && ticket.granted == 0) {
                     ticket.wanted = std::clamp<int64_t>(bytes, 1, budget->capacity());
                     return false;
                   }
                   std::move(job)(late);
                   return true;
                 });
  };
  std::move(done)(model::Store::CursorReply{
      error, std::make_unique<HeldCursor>(std::move(loan), std::move(cursor),
                                          env_.metrics.open_reads, timer_, post)});
}

void Reads::range_stream(const model::RangeRequest& request,
                         base::Done<model::Store::CursorReply> done) {
  auto open = [this, request, done = std::move(done)](model::Error error) mutable {
    if (error != model::Error::kNone)
      return std::move(done)(model::Store::CursorReply{error, nullptr});
    if (request.sort_target != model::SortTarget::kValue)
      return open_stream(request, std::move(done));
    post_read(range_readers_, [this, request, done = std::move(done)](model::Error late) mutable {
      if (late == model::Error::kNone) return open_stream(request, std::move(done));
      std::move(done)(model::Store::CursorReply{late, nullptr});
    });
  };
  if (request.serializable && has_keys()) return std::move(open)(model::Error::kNone);
  deps_.barriers.wait_with_retries(env_.clock.now(), std::move(open));
}

}  // namespace keelson::store
