#include "shim/scheduler/lane.h"

#include <algorithm>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/model/job_error.h"

namespace keelson::scheduler {
namespace {

constexpr base::Duration kInterval = std::chrono::milliseconds(20);
constexpr base::Duration kPollInterval = std::chrono::milliseconds(100);
// Twice what a member can apply per second, since one batch syncs while the next one fills.
constexpr double kSaturatingRate = 250'000;
constexpr int64_t kMinSeats = 256;
// By the seats that a caller wants at once. A flood also wants a quarter of what the busiest caller
// does, and lasts for several intervals, unlike a burst.
constexpr int64_t kBusySeats = 4, kFloodSeats = 8;
constexpr int kFloodIntervals = 2;
// A flood sends less when it is served later. Load that comes at its own pace does not, and its
// queue must not overflow. So throttling ends at this delay or this growth of the queue.
constexpr base::Duration kMaxThrottleDelay = std::chrono::seconds(1);
constexpr int64_t kMaxQueueGrowth = 4, kMinThrottledQueue = 128;
// Throttled requests start in batches of this size, so that they still share syncs and wake-ups.
constexpr int64_t kBatchSeats = 4;
constexpr base::Duration kBatchTime = std::chrono::milliseconds(1);
// Several times the 5,000 proposals that etcd takes from all callers.
constexpr int64_t kMaxQueuedPerCaller = 20'000;
constexpr int64_t kBytesPerWaitingRequest = 512;

}  // namespace

void Ticket::release(Outcome outcome) {
  if (Lane* lane = std::exchange(lane_, nullptr)) lane->finish(grant_, outcome);
}

Lane::Lane(const Options& options, const Dependencies& deps)
    : options_(options),
      deps_(deps),
      queued_(deps.metrics.gauge("keelson_scheduler_queued_requests",
                                 "Requests that wait for earlier ones of their caller.",
                                 {{"class", options.name}})),
      throttled_(
          deps.metrics.gauge("keelson_scheduler_throttled_callers",
                             "Callers that flood the member, and wait for the sake of others.",
                             {{"class", options.name}})),
      rejected_(deps.metrics.counter("keelson_scheduler_rejected_total",
                                     "Requests that failed because their queue was too long.",
                                     {{"class", options.name}})),
      waited_(deps.metrics.histogram("keelson_scheduler_wait_duration_seconds",
                                     "How long the requests that were queued waited.",
                                     base::Histogram::exponential(0.001, 4, 8),
                                     {{"class", options.name}})),
      rate_(kSaturatingRate),
      ordinary_seats_(options.fixed_seats != 0 ? options.fixed_seats
                                               : std::min(kMinSeats, options.total_seats)),
      generation_start_(deps.clock.now()),
      interval_start_(generation_start_) {}

void Lane::locked(const auto& change) {
  const base::MonotonicTime now = deps_.clock.now();
  base::Lock lock(mutex_);
  if (now - interval_start_ >= kInterval) end_interval(now);
  change(now);
  // Without it, requests could wait for seats whose holders never finish.
  if (queued_bytes_ > 0 || throttled_.value() > 0)
    wanted_poll_ = std::min(wanted_poll_, now + kPollInterval);
  if (wanted_poll_ == kNever && decided_.empty()) return;
  const base::MonotonicTime poll_at = std::exchange(wanted_poll_, kNever);
  const bool start_polling = poll_at < next_poll_;
  if (start_polling) next_poll_ = poll_at;
  Decisions decided = std::move(decided_);
  lock.unlock();
  if (start_polling) {
    deps_.post(poll_at - now, [this](base::JobStatus status) {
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

Ticket Lane::try_start(CallerId id, int64_t seats) {
  std::optional<Ticket> ticket;
  locked([&](base::MonotonicTime now) {
    Caller& caller = callers_[id];
    if (caller.queue.empty() && caller.held() < ordinary_seats_ && within_rate(caller, now))
      ticket.emplace(grant(id, caller, seats, now));
  });
  return ticket ? *std::move(ticket) : Ticket();
}

bool Lane::enqueue(const Request& request, Job job) {
  bool restricted = false;
  locked([&](base::MonotonicTime now) {
    if (stopped_) return reject(std::move(job), model::Error::kStopped);
    Caller& caller = callers_[request.caller];
    const base::Duration tolerated = options_.timeout / 4;
    const Waiting* oldest = caller.queue.oldest(request.resource);
    if (oldest != nullptr && now - *oldest->since > tolerated) {
      // The backlog of a stall, such as an election, gets some time to drain.
      if (!caller.backlogged_since) caller.backlogged_since = now;
      restricted = now - *caller.backlogged_since > tolerated;
      if (restricted) return reject(std::move(job), model::Error::kRequestTooManyRequests);
    }
    const auto since = caller.arrivals.insert(caller.arrivals.end(), now);
    caller.queue.push(request.resource, {request, since, std::move(job)});
    count_queued(caller, request, 1);
    dispatch(caller, now);
    const size_t queued = caller.arrivals.size();
    shed_excess(caller);
    restricted = caller.throttled || caller.arrivals.size() < queued;
  });
  return restricted;
}

void Lane::finish(const Ticket::Grant& grant, Ticket::Outcome outcome) {
  locked([&](base::MonotonicTime now) {
    if (outcome == Ticket::Outcome::kServed && options_.fixed_seats == 0) measure(grant, now);
    if (grant.generation + 1 < generation_) return;
    Caller& caller = callers_.at(grant.caller);
    caller.seats[grant.generation % 2] -= grant.seats;
    if (outcome == Ticket::Outcome::kDropped)
      caller.paid_until = caller.paid_until + -time_at_rate(grant.seats, rate_);
    dispatch(caller, now);
  });
}

void Lane::poll() {
  locked([this](base::MonotonicTime now) {
    if (now >= next_poll_) next_poll_ = kNever;
    for (auto& [id, caller] : callers_) dispatch(caller, now);
  });
}

void Lane::stop() {
  locked([this](base::MonotonicTime now) {
    stopped_ = true;
    for (auto& [id, caller] : callers_) dispatch(caller, now);
  });
}

bool Lane::within_rate(const Caller& caller, base::MonotonicTime now) const {
  return !caller.throttled ||
         caller.paid_until < now + std::max(time_at_rate(kBatchSeats, rate_), kBatchTime);
}

Ticket Lane::grant(CallerId id, Caller& caller, int64_t seats, base::MonotonicTime now) {
  KEELSON_CHECK(seats > 0, "a caller is kept only while it holds seats");
  // A request of any size may take the last seat, but does not shut out all others of its caller.
  seats = std::min(seats, (ordinary_seats_ + 3) / 4);
  caller.seats[generation_ % 2] += seats;
  caller.granted += seats;
  if (caller.throttled && within_rate(caller, now))
    caller.paid_until = std::max(caller.paid_until, now) + time_at_rate(seats, rate_);
  caller.peak_wanted = std::max(caller.peak_wanted, caller.held() + caller.queued_seats);
  return {*this, {id, seats, generation_, now}};
}

void Lane::count_queued(Caller& caller, const Request& request, int sign) {
  const int64_t bytes = sign * (request.bytes + kBytesPerWaitingRequest);
  caller.queued_seats += sign * request.seats;
  caller.queued_bytes += bytes;
  queued_bytes_ += bytes;
  queued_.add(sign);
}

void Lane::dispatch(Caller& caller, base::MonotonicTime now) {
  const bool batch_due = !caller.throttled || caller.paid_until <= now;
  while (!caller.queue.empty()) {
    const base::Duration waited = now - *caller.queue.next().since;
    const bool fails = stopped_ || waited > options_.timeout;
    if (!fails && caller.held() >= ordinary_seats_) return;
    // The oldest request may wait behind a newer one of another resource.
    const base::MonotonicTime due = caller.arrivals.front() + kMaxThrottleDelay;
    const bool overdue =
        now >= due ||
        caller.queued_seats > std::max(kMaxQueueGrowth * caller.flood_seats, kMinThrottledQueue);
    if (!fails && !overdue && !(batch_due && within_rate(caller, now))) {
      wanted_poll_ = std::min({wanted_poll_, caller.paid_until, due});
      return;
    }
    auto [request, since, job] = caller.queue.pop();
    caller.arrivals.erase(since);
    count_queued(caller, request, -1);
    if (waited > base::Duration(0)) waited_.observe(base::seconds(waited));
    if (fails) {
      reject(std::move(job), stopped_ ? model::Error::kStopped : model::Error::kTimeout);
    } else {
      decided_.push_back(
          {std::move(job), model::Error::kNone, grant(request.caller, caller, request.seats, now)});
    }
  }
  caller.backlogged_since.reset();
}

void Lane::reject(Job job, model::Error error) {
  rejected_.add();
  decided_.push_back({std::move(job), error, {}});
}

void Lane::shed_excess(Caller& newest) {
  const auto evict = [this](Caller& caller) {
    Waiting evicted = caller.queue.evict();
    caller.arrivals.erase(evicted.since);
    count_queued(caller, evicted.request, -1);
    reject(std::move(evicted.job), model::Error::kRequestTooManyRequests);
  };
  if (std::ssize(newest.arrivals) > kMaxQueuedPerCaller) evict(newest);
  while (queued_bytes_ > options_.max_queued_bytes) {
    const auto bytes_of = [](const auto& entry) { return entry.second.queued_bytes; };
    evict(std::ranges::max_element(callers_, {}, bytes_of)->second);
  }
}

void Lane::end_interval(base::MonotonicTime now) {
  if (options_.fixed_seats == 0) {
    throttle_floods(now);
    update_seats(now);
  }
  interval_start_ = now;
  const int64_t expired = std::min<int64_t>((now - generation_start_) / options_.seat_lifetime, 2);
  if (expired > 0) generation_start_ = now;
  generation_ += expired;
  int64_t throttled = 0;
  for (auto at = callers_.begin(); at != callers_.end();) {
    Caller& caller = at->second;
    for (int64_t i = 0; i < expired; ++i) caller.seats[(generation_ + i) % 2] = 0;
    dispatch(caller, now);
    throttled += caller.throttled && !caller.queue.empty() ? 1 : 0;
    const bool idle = caller.peak_wanted == 0;
    caller.granted = 0;
    caller.peak_wanted = caller.held() + caller.queued_seats;
    idle ? callers_.erase(at++) : void(++at);
  }
  throttled_.set(throttled);
}

void Lane::measure(const Ticket::Grant& grant, base::MonotonicTime now) {
  const base::Duration latency = now - grant.time;
  if (grant.seats > 1) return;  // a large request is slow by itself
  latency_sum_ += latency;
  fastest_ = std::min(fastest_, latency);
  ++latency_count_;
  Congestion& congestion = deps_.congestion;
  if (!congestion.loaded.is_set(now)) {
    // One per interval, so that neither a stall nor the start of a flood passes for noise.
    if (latency_count_ == 1) idle_.learn_spread(latency);
  } else if (!congestion.flooding(grant.caller).is_set(now)) {
    congestion.record_bystander(idle_.is_slow(latency));
  }
}

void Lane::throttle_floods(base::MonotonicTime now) {
  const base::Duration length = now - interval_start_;
  int64_t most_wanted = 0;
  for (const auto& [id, caller] : callers_) most_wanted = std::max(most_wanted, caller.peak_wanted);
  double fastest_flood = 0;
  int64_t floods = 0, bystander_seats = 0;
  for (auto& [id, caller] : callers_) {
    // A pause ends a flood too, though no interval ends during it.
    const bool paused = length > 2 * kInterval && caller.held() == 0 && caller.queue.empty();
    const bool busiest = !paused && most_wanted >= kFloodSeats &&
                         caller.peak_wanted >= std::max(kBusySeats, most_wanted / 4);
    caller.busiest_intervals =
        busiest ? std::min(caller.busiest_intervals + 1, kFloodIntervals) : 0;
    caller.recent_rate = std::max(caller.recent_rate * 0.95,
                                  static_cast<double>(caller.granted) / base::seconds(length));
    if (!caller.throttled)
      caller.flood_seats = std::max(caller.flood_seats * 63 / 64, caller.peak_wanted);
    if (!busiest && !deps_.congestion.flooding(id).is_set(now)) bystander_seats += caller.granted;
    if (!busiest) continue;
    ++floods;
    deps_.congestion.flooding(id).set(now);
    deps_.congestion.loaded.set(now);
    fastest_flood = std::max(fastest_flood, caller.recent_rate);
  }
  const double factor = feedback_.factor(deps_.congestion, now);
  // Without a flood of this class, the bystanders suffer from something else.
  if (factor >= 1) {
    rate_ = std::min(rate_ * factor, kSaturatingRate);
  } else if (fastest_flood > 0) {
    rate_ = std::max(std::min(rate_, fastest_flood) * factor, options_.min_rate);
  }
  // Bystanders that make most of the load delay each other, and would gain nothing from less.
  bystander_rate_ +=
      (static_cast<double>(bystander_seats) / base::seconds(length) - bystander_rate_) / 8;
  if (floods > 0) rate_ = std::max(rate_, bystander_rate_ / static_cast<double>(2 * floods));
  for (auto& [id, caller] : callers_)
    caller.throttled = caller.busiest_intervals == kFloodIntervals &&
                       rate_ < std::min(2 * caller.recent_rate, kSaturatingRate);
}

void Lane::update_seats(base::MonotonicTime now) {
  const int64_t busy = std::ranges::count_if(
      callers_, [](const auto& each) { return each.second.peak_wanted >= kBusySeats; });
  if (latency_count_ > 0) {
    const base::Duration mean = std::exchange(latency_sum_, {}) / std::exchange(latency_count_, 0);
    if (idle_.is_slow(mean)) deps_.congestion.delayed.set(now);
    if (!deps_.congestion.loaded.is_set(now) || base::seconds(mean) < idle_.mean_seconds())
      idle_.learn_mean(mean, 1.0 / 16);
    // If even the fastest request of a second is slow without a queue, the disk has become slower.
    if (now - fastest_since_ >= std::chrono::seconds(1)) {
      const bool no_queue = busy == 0 || throttled_.value() > 0 || idle_.mean_seconds() == 0;
      if (no_queue && base::seconds(fastest_) > idle_.mean_seconds()) idle_.learn_mean(fastest_, 1);
      fastest_ = base::Duration::max();
      fastest_since_ = now;
    }
  }
  // Enough to keep the store busy. More would only wait in the log, which has no priorities.
  const auto saturating = static_cast<int64_t>(kSaturatingRate * idle_.mean_seconds());
  ordinary_seats_ = std::clamp(options_.total_seats / std::max<int64_t>(busy, 1), kBusySeats,
                               std::max(saturating, kMinSeats));
}

}  // namespace keelson::scheduler
