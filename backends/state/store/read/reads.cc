#include "backends/state/store/read/reads.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "api/model/job_error.h"
#include "backends/state/store/auth/authorizer.h"

namespace keelson::store {
namespace {

// Enough to keep a disk's queue busy. A list prefetches its values, and holds its whole response.
constexpr size_t kKeyReaders = 16, kRangeReaders = 2;
// kube-apiserver's own timeout. When it starts, it lists every resource at once.
constexpr base::Duration kMaxReadQueueTime = std::chrono::minutes(1);
constexpr size_t kMaxQueuedReads = 20'000;

base::Executor make_readers(const Common& common, const char* name, size_t threads,
                            std::function<void()> after_job) {
  return {common.parts.threads,
          common.parts.clock,
          {name, threads, kMaxQueuedReads, common.options.stepped, std::move(after_job)}};
}

// If `job` gets an error, it must fail its request with that and not touch the disk.
void post_read(base::Executor& readers, base::Duration timeout, auto job) {
  readers.post({.timeout = timeout}, [job = std::move(job)](base::JobStatus status) mutable {
    std::move(job)(model::error_of(status));
  });
}

template <class Request, class Evaluate>
model::Reply reply_from(Common& common, engine::Engine& engine, const model::Caller* caller,
                        const Request& request, Evaluate&& evaluate) {
  Term term = engine.applied_term();
  engine::Applied result;
  const model::Error denied =
      authorized_read(common, engine, caller, request, [&] { result = evaluate(engine); });
  if (denied != model::Error::kNone) [[unlikely]]
    return model::Reply::failed(denied);
  return model::Reply{.error = result.error,
                      .revision = result.revision,
                      .term = term,
                      .body = std::move(result.body)};
}

// A read that may wait for the disk must not delay the replacement of the engine.
template <class Request, class Evaluate>
model::Reply reply_of(Common& common, engine::Evicted evicted, const model::Caller* caller,
                      const Request& request, Evaluate&& evaluate) {
  if (evicted == engine::Evicted::kLoad)
    return reply_from(common, *common.slot.share(), caller, request, evaluate);
  return reply_from(common, *common.slot.read(), caller, request, evaluate);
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

// etcd's rule: only a flat list of serializable ranges in both branches needs no barrier.
bool serializable(const std::vector<model::RequestOp>& ops) {
  for (const model::RequestOp& op : ops) {
    const auto* range = std::get_if<model::RangeRequest>(&op);
    if (range == nullptr || !range->serializable) return false;
  }
  return true;
}

// Counts one read that keeps a state of its own.
class OpenRead {
 public:
  explicit OpenRead(base::Gauge& open) : open_(open) { open_.add(1); }
  ~OpenRead() { open_.add(-1); }
  OpenRead(const OpenRead&) = delete;
  OpenRead& operator=(const OpenRead&) = delete;

 private:
  base::Gauge& open_;
};

// Keeps the engine that the cursor reads from, and sums up the time that the reading takes.
class HeldCursor final : public model::RangeCursor {
 public:
  HeldCursor(std::shared_ptr<EngineLoan> loan, std::unique_ptr<model::RangeCursor> cursor,
             base::Gauge& open, ReadTimer& timer, base::Executor& readers)
      : open_(open),
        loan_(std::move(loan)),
        cursor_(std::move(cursor)),
        timer_(timer),
        readers_(readers) {}
  ~HeldCursor() override { timer_.stream_done(spent_, last_); }
  Chunk next(size_t max_keys, size_t max_bytes) override {
    return timed([&] { return cursor_->next(max_keys, max_bytes); });
  }
  void next_from_disk(size_t max_keys, size_t max_bytes, base::Done<Chunk> done) override {
    post_read(readers_, kMaxReadQueueTime,
              [this, max_keys, max_bytes, done = std::move(done)](model::Error error) mutable {
                std::move(done)(timed([&] {
                  Chunk chunk;
                  chunk.error = error;
                  if (error != model::Error::kNone) return chunk;
                  cursor_->next_from_disk(max_keys, max_bytes,
                                          [&](Chunk read) { chunk = std::move(read); });
                  return chunk;
                }));
              });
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

  OpenRead open_;
  std::shared_ptr<EngineLoan> loan_;
  std::unique_ptr<model::RangeCursor> cursor_;
  ReadTimer& timer_;
  base::Executor& readers_;
  base::Duration spent_{0};
  bool last_ = false;
};

void answer(std::vector<WaitingRead> reads, model::Error error) {
  for (WaitingRead& read : reads) std::move(read.done)(error);
}

}  // namespace

Reads::Reads(Common& common, const std::function<void()>& wake)
    : common_(common),
      timer_(common.parts.clock, common.parts.metrics),
      cached_readers_(make_readers(common, "store-read", kRangeReaders, nullptr)),
      key_readers_(make_readers(common, "disk-get", kKeyReaders, wake)),
      range_readers_(make_readers(common, "disk-list", kRangeReaders, wake)) {}

void Reads::stop() {
  cached_readers_.stop();
  key_readers_.stop();
  range_readers_.stop();
}
void Reads::end_all() {
  answer(waiters_.take_all(), model::Error::kStopped);
}

void Reads::published(Index applied) {
  answer(waiters_.take(applied, common_.log_state.installs().published), model::Error::kNone);
}
void Reads::leader_is_there() {
  answer(waiters_.take_held(), model::Error::kNone);
}
void Reads::expire(base::MonotonicTime now) {
  if (now.since_start < common_.request_timeout()) return;
  std::vector<WaitingRead> reads = waiters_.expire({now.since_start - common_.request_timeout()});
  common_.metrics.slow_read_indexes.add(reads.size());
  answer(std::move(reads), model::Error::kTimeout);
}

model::Reply Reads::evaluate(const model::RangeRequest& request, ReadTimer::Read read,
                             engine::Evicted evicted) {
  model::Reply reply =
      reply_of(common_, evicted, request.caller, request,
               [&](engine::Engine& engine) { return engine.range(request, evicted); });
  if (reply.error == model::Error::kValueEvicted) return reply;
  common_.metrics.ranges.add();
  timer_.range_done(read, reply.error == model::Error::kNone);
  return reply;
}

model::Reply Reads::evaluate(const model::Command& command, ReadTimer::Read read,
                             engine::Evicted evicted) {
  const auto& txn = std::get<model::TxnRequest>(command.body);
  model::Reply reply =
      reply_of(common_, evicted, &command.caller, txn,
               [&](engine::Engine& engine) { return engine.read_txn(txn, evicted); });
  if (reply.error == model::Error::kValueEvicted) return reply;
  common_.metrics.ranges.add(txn.success.size());
  timer_.txn_done(read, reply.error == model::Error::kNone);
  return reply;
}

// A later state serves a read as well as the one that it first met.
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
  post_read(readers, kMaxReadQueueTime,
            [this, request = std::move(request), read,
             done = std::move(done)](model::Error error) mutable {
              std::move(done)(error != model::Error::kNone
                                  ? model::Reply::failed(error)
                                  : evaluate(request, read, engine::Evicted::kLoad));
            });
}

void Reads::preload(model::Command command,
                    absl::AnyInvocable<void(model::Command, model::Error) &&> then) {
  const base::Duration timeout = common_.request_timeout();
  post_read(key_readers_, timeout,
            [this, deadline = common_.parts.clock.now() + timeout, command = std::move(command),
             then = std::move(then)](model::Error error) mutable {
              if (error == model::Error::kNone) error = common_.slot.share()->preload(command);
              // A write is not proposed once its client has given up.
              if (error == model::Error::kNone && common_.parts.clock.now() > deadline)
                error = model::Error::kTimeout;
              std::move(then)(std::move(command), error);
            });
}

// Calls `done` with kNone once everything acknowledged before is visible. Where that has to wait,
// `heavy` work goes to a thread of its own instead of holding up the log or the apply thread.
void Reads::after_barrier(auto done, bool heavy) {
  if (common_.stopped) return std::move(done)(model::Error::kStopped);
  auto answered = [this, heavy, done = std::move(done)](backends::BarrierReply reply) mutable {
    if (reply.error != model::Error::kNone) {
      common_.metrics.read_indexes_failed.add();
      return std::move(done)(reply.error);
    }
    // With no installation pending, the engine is the one that the reply is about.
    const Installs installs = common_.log_state.installs();
    const bool visible = !installs.pending() && common_.slot.read()->applied_index() >= reply.index;
    if (visible && (!heavy || common_.parts.log.sole_writer())) [[likely]]
      return std::move(done)(model::Error::kNone);
    absl::AnyInvocable<void(model::Error)&&> later = std::move(done);
    if (heavy) {
      later = [this, inner = std::move(later)](model::Error error) mutable {
        if (error != model::Error::kNone) return std::move(inner)(error);
        post_read(cached_readers_, kMaxReadQueueTime, std::move(inner));
      };
    }
    if (visible) return std::move(later)(model::Error::kNone);
    waiters_.add({reply.index, installs.announced, common_.parts.clock.now(), std::move(later)});
    // The apply thread may have passed the index between the look above and the addition.
    const uint64_t installed = common_.log_state.installs().published;
    answer(waiters_.take(common_.slot.read()->applied_index(), installed), model::Error::kNone);
    if (common_.stopped) [[unlikely]]
      answer(waiters_.take_all(), model::Error::kStopped);
  };
  common_.parts.log.read_barrier(std::move(answered));
}

// As after_barrier() with heavy work, for reads that clients do not repeat: while the log has no
// leader or its database is away, they wait for as long as a request may take.
void Reads::after_held_barrier(base::MonotonicTime asked, base::Done<model::Error> done) {
  auto answered = [this, asked, done = std::move(done)](model::Error error) mutable {
    const bool late = common_.parts.clock.now() - asked >= common_.request_timeout();
    if (error == model::Error::kNone || late || common_.stopped) return std::move(done)(error);
    auto again = [this, asked, done = std::move(done)](model::Error ended) mutable {
      if (ended != model::Error::kNone) return std::move(done)(ended);
      after_held_barrier(asked, std::move(done));
    };
    waiters_.hold({.index = {}, .started = asked, .done = std::move(again)});
    if (common_.stopped) [[unlikely]]
      answer(waiters_.take_all(), model::Error::kStopped);
  };
  after_barrier(std::move(answered), true);
}

model::Store::Wait Reads::range_now(const model::RangeRequest& request, model::Reply& reply) {
  using enum model::Store::Wait;
  if (!request.serializable && (!common_.parts.log.sole_writer() || common_.stopped))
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
  if (request.serializable && !common_.slot.read()->is_placeholder())
    return respond(request, read, std::move(done));
  after_barrier(
      [this, request, read, done = std::move(done)](model::Error error) mutable {
        if (error != model::Error::kNone) {
          timer_.range_refused(read);
          return std::move(done)(model::Reply::failed(error));
        }
        timer_.begin(read);
        respond(request, read, std::move(done));
      },
      !request.range().single());
}

void Reads::txn(model::Command command, base::Done<model::Reply> done) {
  ReadTimer::Read read = timer_.ask(false);
  const auto& txn = std::get<model::TxnRequest>(command.body);
  if (serializable(txn.success) && serializable(txn.failure) &&
      !common_.slot.read()->is_placeholder()) {
    return respond(std::move(command), read, std::move(done));
  }
  const bool heavy = !reads_one_key(command);
  after_barrier(
      [this, command = std::move(command), read,
       done = std::move(done)](model::Error error) mutable {
        if (error != model::Error::kNone) {
          timer_.txn_refused(read);
          return std::move(done)(model::Reply::failed(error));
        }
        respond(std::move(command), read, std::move(done));
      },
      heavy);
}

void Reads::open_stream(const model::RangeRequest& request,
                        base::Done<model::Store::CursorReply> done) {
  common_.metrics.ranges.add();
  std::shared_ptr<EngineLoan> loan = common_.slot.lend();
  const std::shared_ptr<engine::Engine> engine = loan->get();
  std::unique_ptr<model::RangeCursor> cursor;
  model::Error error = model::Error::kNone;
  const auto read = [&] { error = engine->open_cursor(request, cursor, engine::Evicted::kFail); };
  const model::Error denied =
      engine == nullptr ? engine::kKeysReleased
                        : authorized_read(common_, *engine, request.caller, request, read);
  if (denied != model::Error::kNone) error = denied;
  if (error != model::Error::kNone) {
    timer_.stream_done(base::Duration(0), false);
    return std::move(done)(model::Store::CursorReply{error, nullptr});
  }
  std::move(done)(model::Store::CursorReply{
      error, std::make_unique<HeldCursor>(std::move(loan), std::move(cursor),
                                          common_.metrics.open_reads, timer_, range_readers_)});
}

void Reads::range_stream(const model::RangeRequest& request,
                         base::Done<model::Store::CursorReply> done) {
  auto open = [this, request, done = std::move(done)](model::Error error) mutable {
    if (error != model::Error::kNone)
      return std::move(done)(model::Store::CursorReply{error, nullptr});
    if (request.sort_target != model::SortTarget::kValue)
      return open_stream(request, std::move(done));
    post_read(range_readers_, kMaxReadQueueTime,
              [this, request, done = std::move(done)](model::Error late) mutable {
                if (late == model::Error::kNone) return open_stream(request, std::move(done));
                std::move(done)(model::Store::CursorReply{late, nullptr});
              });
  };
  if (request.serializable && !common_.slot.read()->is_placeholder())
    return std::move(open)(model::Error::kNone);
  after_held_barrier(common_.parts.clock.now(), std::move(open));
}

void Reads::barrier(base::Done<model::Error> done) {
  after_barrier([done = std::move(done)](model::Error error) mutable { std::move(done)(error); },
                false);
}

}  // namespace keelson::store
