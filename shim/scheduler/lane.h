// Fair queuing for one class of requests.
//
// As in Kubernetes' API Priority and Fairness, a request holds seats while it runs: one, or more if
// it is large. Each caller may hold a limited number. Its further requests wait, with a queue for
// each resource. A caller that floods the store also gets its seats at a limited rate while
// bystanders are delayed (docs/decisions/0021-scheduling.md).
//
// Thread-safe and non-blocking.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "api/base/executor.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/model/errors.h"
#include "shim/scheduler/congestion.h"
#include "shim/scheduler/idle_latency.h"
#include "shim/scheduler/round_robin.h"

namespace keelson::scheduler {

class Lane;

// The seats of a running request, until release() or its destruction. Must not outlive the lane.
class Ticket {
 public:
  Ticket() = default;
  Ticket(Ticket&& other) noexcept
      : lane_(std::exchange(other.lane_, nullptr)), grant_(other.grant_) {}
  ~Ticket() { release(Outcome::kDropped); }

  explicit operator bool() const { return lane_ != nullptr; }
  // A dropped request is not charged. Only the latency of a served one says something about load.
  enum class Outcome : uint8_t { kServed, kFailed, kDropped };
  void release(Outcome outcome);

 private:
  friend class Lane;
  struct Grant {
    CallerId caller = 0;
    int64_t seats = 0;
    uint64_t generation = 0;
    base::MonotonicTime time;
  };
  Ticket(Lane& lane, const Grant& grant) : lane_(&lane), grant_(grant) {}

  Lane* lane_ = nullptr;
  Grant grant_;
};

// Called once. After an error it has no seats, and must only fail its request.
using Job = absl::AnyInvocable<void(model::Error, Ticket) &&>;

class Lane {
 public:
  struct Options {
    const char* name = "";       // the label "class" of the metrics
    int64_t fixed_seats = 0;     // of each caller; 0: they follow the latency
    int64_t total_seats = 4096;  // are divided among the busy callers
    double min_rate = 1;         // seats per second of a throttled caller
    // A request loses its seats after one to two times this, so that those which wait for a leader
    // or a hung disk do not hold up the others.
    base::Duration seat_lifetime = std::chrono::milliseconds(250);
    int64_t max_queued_bytes = 0;  // of all callers
    // A request fails with kTimeout after waiting this long. New ones are rejected at once while
    // their queue keeps taking a quarter of it.
    base::Duration timeout{0};
  };
  // All must outlive the lane.
  struct Dependencies {
    const base::Clock& clock;
    base::Registry& metrics;
    Congestion& congestion;
    // As Executor::post(), never inline. Every job must have been called before the lane ends.
    std::function<void(base::Duration delay, base::Executor::Job)> post;
  };
  struct Request {
    CallerId caller = 0;
    int64_t seats = 1;
    uint64_t resource = 0;  // its hash
    int64_t bytes = 0;      // of memory, while it waits
  };

  Lane(const Options& options, const Dependencies& deps);

  // Empty if the request has to wait. REQUIRES: seats > 0, as below.
  Ticket try_start(CallerId caller, int64_t seats);
  // Runs `job` on the executor when it has its seats. If the queues are full, the newest request of
  // the longest one fails with kRequestTooManyRequests, which may happen before this returns.
  // True if the caller is being throttled, or this has rejected one of its requests.
  bool enqueue(const Request& request, Job job);
  // Fails the requests that wait, and all later ones, with kStopped.
  void stop();

 private:
  friend class Ticket;
  static constexpr base::MonotonicTime kNever{base::Duration::max()};
  struct Waiting {
    Request request;
    std::list<base::MonotonicTime>::iterator since;  // in its caller's `arrivals`
    Job job;
  };
  struct alignas(64) Caller {
    int64_t held() const { return seats[0] + seats[1]; }

    std::array<int64_t, 2> seats{};        // by the parity of their generation
    int64_t granted = 0, peak_wanted = 0;  // seats, in this interval
    int64_t queued_seats = 0, queued_bytes = 0;
    bool throttled = false;
    RoundRobin<Waiting> queue;
    std::list<base::MonotonicTime> arrivals;  // of the waiting requests, oldest first
    double recent_rate = 0;                   // the highest of the last intervals
    int busiest_intervals = 0;                // in a row, in which it was among the busiest
    int64_t flood_seats = 0;                  // the most that it wanted before it was throttled
    base::MonotonicTime paid_until;  // while throttled: the time that its seats take at the rate
    std::optional<base::MonotonicTime> backlogged_since;
  };
  // A job that is called once the mutex is released.
  struct Decided {
    Job job;
    model::Error error;
    Ticket ticket;
  };
  using Decisions = std::vector<Decided>;

  // Calls `change` with the time under the mutex, and then carries out what it has decided.
  void locked(const auto& change);
  void finish(const Ticket::Grant& grant, Ticket::Outcome outcome);
  void poll();

  // These need the mutex.
  bool within_rate(const Caller& caller, base::MonotonicTime now) const;
  Ticket grant(CallerId id, Caller& caller, int64_t seats, base::MonotonicTime now);
  void count_queued(Caller& caller, const Request& request, int sign);
  void dispatch(Caller& caller, base::MonotonicTime now);
  void reject(Job job, model::Error error);
  void shed_excess(Caller& newest);
  void end_interval(base::MonotonicTime now);
  void measure(const Ticket::Grant& grant, base::MonotonicTime now);
  void throttle_floods(base::MonotonicTime now);
  void update_seats(base::MonotonicTime now);

  const Options options_;
  const Dependencies deps_;
  base::Gauge &queued_, &throttled_;
  base::Counter& rejected_;
  base::Histogram& waited_;

  // Guards the rest, in lambdas that clang's analysis cannot follow. Requests start and finish on
  // different cores, so what they write shares one cache line, here and in Caller.
  alignas(64) base::Mutex mutex_;
  base::Duration latency_sum_{0}, fastest_ = base::Duration::max();
  int64_t latency_count_ = 0;
  absl::node_hash_map<CallerId, Caller> callers_;
  IdleLatency idle_;
  Feedback feedback_;
  double rate_;                // seats per second of each flood
  double bystander_rate_ = 0;  // of all bystanders together
  int64_t ordinary_seats_;
  int64_t queued_bytes_ = 0;
  uint64_t generation_ = 0;
  base::MonotonicTime generation_start_, interval_start_, fastest_since_;
  Decisions decided_;
  // When poll() will run at the latest, and when it should.
  base::MonotonicTime next_poll_ = kNever, wanted_poll_ = kNever;
  bool stopped_ = false;
};

}  // namespace keelson::scheduler
