#include "shim/scheduler/lane.h"

#include <algorithm>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/model/job_error.h"

namespace keelson::scheduler {
namespace {

constexpr base::Duration kPollInterval = std::chrono::milliseconds(100);
// Several times the 5,000 proposals that etcd takes from all callers.
constexpr int64_t kMaxQueuedPerCaller = 20'000;
constexpr int64_t kBytesPerWaitingRequest = 512;

}  // namespace

void Ticket::release() {
  if (Lane* lane = std::exchange(lane_, nullptr)) lane->finish(grant_);
}

Lane::Lane(const Options& options, const Dependencies& deps)
    : options_(options),
      deps_(deps),
      queued_(deps.metrics.gauge("keelson_scheduler_queued_requests",
                                 "Requests that wait for their turn.", {{"class", options.name}})),
      waiting_callers_(deps.metrics.gauge("keelson_scheduler_throttled_callers",
                                          "Callers whose requests wait for their turn.",
                                          {{"class", options.name}})),
      rejected_(deps.metrics.counter("keelson_scheduler_rejected_total",
                                     "Requests that failed because their queue was too long.",
                                     {{"class", options.name}})),
      waited_(deps.metrics.histogram("keelson_scheduler_wait_duration_seconds",
                                     "How long the requests that were queued waited.",
                                     base::Histogram::exponential(0.001, 4, 8),
                                     {{"class", options.name}})),
      generation_start_(deps.clock.now()) {}

void Lane::locked(const auto& change) {
  const base::MonotonicTime now = deps_.clock.now();
  base::Lock lock(mutex_);
  if (now - generation_start_ >= options_.seat_lifetime) expire_seats(now);
  change(now);
  if (turns_.empty() && decided_.empty()) [[likely]]
    return;
  dispatch(now);
  waiting_callers_.set(std::ssize(turns_));
  // Without it, requests could wait for seats whose holders never finish.
  const bool start_polling = !turns_.empty() && !std::exchange(polling_, true);
  std::vector<Decided> decided = std::exchange(decided_, {});
  lock.unlock();
  if (start_polling) {
    deps_.post(kPollInterval, [this](base::JobStatus status) {
      if (status == base::JobStatus::kRun) poll();
    });
  }
  for (Decided& each : decided) {
    if (each.error != model::Error::kNone) {
      std::move(each.job)(each.error, {});
      continue;
    }
    // Not inline, since this may be the log's thread or the apply thread.
    deps_.post({}, [each = std::move(each)](base::JobStatus status) mutable {
      std::move(each.job)(model::error_of(status), std::move(each.ticket));
    });
  }
}

void Lane::update(CallerId id, const auto& change) {
  Caller& caller = callers_[id];
  if (caller.queued > 0) turns_.erase({caller.held(), caller.last_turn, id});
  change(caller);
  if (caller.queued > 0) turns_.insert({caller.held(), caller.last_turn, id});
}

Ticket Lane::try_start(CallerId id, int64_t seats) {
  std::optional<Ticket> ticket;
  locked([&](base::MonotonicTime) {
    update(id, [&](Caller& caller) {
      if (caller.queued == 0 && may_start(caller.held(), held_, options_.total_seats))
        ticket.emplace(grant(id, caller, seats));
    });
  });
  return ticket ? *std::move(ticket) : Ticket();
}

bool Lane::enqueue(const Request& request, Job job) {
  bool rejected = false;
  locked([&](base::MonotonicTime now) {
    if (stopped_) return reject(std::move(job), model::Error::kStopped);
    update(request.caller, [&](Caller& caller) {
      const base::Duration tolerated = options_.timeout / 4;
      const Waiting* oldest = caller.queue.oldest(request.resource);
      if (oldest != nullptr && now - oldest->since > tolerated) {
        // The backlog of a stall, such as an election, gets some time to drain.
        if (!caller.backlogged_since) caller.backlogged_since = now;
        rejected = now - *caller.backlogged_since > tolerated;
        if (rejected) return reject(std::move(job), model::Error::kRequestTooManyRequests);
      }
      caller.queue.push(request.resource, {request, now, std::move(job)});
      count_queued(caller, request, 1);
    });
    dispatch(now);
    const Caller& caller = callers_.at(request.caller);
    const int64_t queued = caller.queued;
    if (queued > kMaxQueuedPerCaller) reject_newest(request.caller);
    while (queued_bytes_ > options_.max_queued_bytes) {
      const auto bytes_of = [&](const Turn& turn) { return callers_.at(turn.caller).queued_bytes; };
      reject_newest(std::ranges::max_element(turns_, {}, bytes_of)->caller);
    }
    rejected = rejected || caller.queued < queued;
  });
  return rejected;
}

void Lane::finish(const Ticket::Grant& grant) {
  locked([&](base::MonotonicTime) {
    if (grant.generation + 1 < generation_) return;
    held_ -= grant.seats;
    update(grant.caller,
           [&](Caller& caller) { caller.seats[grant.generation % 2] -= grant.seats; });
  });
}

void Lane::poll() {
  locked([this](base::MonotonicTime now) {
    polling_ = false;
    for (const Turn& turn : std::vector<Turn>(turns_.begin(), turns_.end())) {
      update(turn.caller, [&](Caller& caller) {
        while (caller.queued > 0 && now - caller.queue.next().since > options_.timeout)
          reject(take_next(caller, now).job, model::Error::kTimeout);
      });
    }
  });
}

void Lane::stop() {
  locked([this](base::MonotonicTime) { stopped_ = true; });
}

Ticket Lane::grant(CallerId id, Caller& caller, int64_t seats) {
  KEELSON_CHECK(seats > 0, "a caller is kept only while it holds seats");
  // A request of any size may take the last seat, but does not shut out all others.
  seats = std::min(seats, (options_.total_seats + 3) / 4);
  caller.seats[generation_ % 2] += seats;
  caller.last_turn = ++turn_count_;
  held_ += seats;
  return {*this, {id, seats, generation_}};
}

void Lane::count_queued(Caller& caller, const Request& request, int sign) {
  const int64_t bytes = sign * (request.bytes + kBytesPerWaitingRequest);
  caller.queued += sign;
  caller.queued_bytes += bytes;
  queued_bytes_ += bytes;
  queued_.add(sign);
  if (caller.queued == 0) caller.backlogged_since.reset();
}

Lane::Waiting Lane::take_next(Caller& caller, base::MonotonicTime now) {
  Waiting next = caller.queue.pop();
  count_queued(caller, next.request, -1);
  if (now > next.since) waited_.observe(base::seconds(now - next.since));
  return next;
}

void Lane::dispatch(base::MonotonicTime now) {
  while (!turns_.empty() &&
         (stopped_ || may_start(turns_.begin()->held, held_, options_.total_seats))) {
    update(turns_.begin()->caller, [&](Caller& caller) {
      auto [request, since, job] = take_next(caller, now);
      if (stopped_) return reject(std::move(job), model::Error::kStopped);
      if (now - since > options_.timeout) return reject(std::move(job), model::Error::kTimeout);
      decided_.push_back(
          {std::move(job), model::Error::kNone, grant(request.caller, caller, request.seats)});
    });
  }
}

void Lane::reject(Job job, model::Error error) {
  rejected_.add();
  decided_.push_back({std::move(job), error, {}});
}

void Lane::reject_newest(CallerId id) {
  update(id, [this](Caller& caller) {
    Waiting evicted = caller.queue.evict();
    count_queued(caller, evicted.request, -1);
    reject(std::move(evicted.job), model::Error::kRequestTooManyRequests);
  });
}

void Lane::expire_seats(base::MonotonicTime now) {
  const int64_t expired = std::min<int64_t>((now - generation_start_) / options_.seat_lifetime, 2);
  generation_start_ = now;
  generation_ += expired;
  for (auto at = callers_.begin(); at != callers_.end();) {
    update(at->first, [&](Caller& caller) {
      for (int64_t i = 0; i < expired; ++i)
        held_ -= std::exchange(caller.seats[(generation_ + i) % 2], 0);
    });
    at->second.held() == 0 && at->second.queued == 0 ? callers_.erase(at++) : void(++at);
  }
  dispatch(now);  // before a new request can take those seats
}

}  // namespace keelson::scheduler
