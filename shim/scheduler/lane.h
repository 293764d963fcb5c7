// Fair queuing for one class of requests (docs/decisions/0021-scheduling.md).
//
// As in Kubernetes' API Priority and Fairness, a request holds seats while it runs: one, or more if
// it is large. Requests wait only while all seats are taken. A free seat then goes to the caller
// that holds the fewest, and within a caller the resources take turns.
//
// Thread-safe and non-blocking.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "api/base/executor.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/model/errors.h"
#include "shim/scheduler/round_robin.h"

namespace keelson::scheduler {

// The hash of a user's name, a certificate's common name or a connection's address.
using CallerId = uint64_t;

// A caller that holds fewer seats never waits, even if the others hold all.
inline constexpr int64_t kGuaranteedSeats = 4;

// Whether a caller's next request starts. It depends on no latency, so no disk can mislead it.
constexpr bool may_start(int64_t held_by_caller, int64_t held_by_all, int64_t total_seats) {
  return held_by_all < total_seats || held_by_caller < kGuaranteedSeats;
}

class Lane;

// The seats of a running request, until release() or its destruction. Must not outlive the lane.
class Ticket {
 public:
  Ticket() = default;
  Ticket(Ticket&& other) noexcept
      : lane_(std::exchange(other.lane_, nullptr)), grant_(other.grant_) {}
  ~Ticket() { release(); }

  explicit operator bool() const { return lane_ != nullptr; }
  void release();

 private:
  friend class Lane;
  struct Grant {
    CallerId caller = 0;
    int64_t seats = 0;
    uint64_t generation = 0;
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
    const char* name = "";  // the label "class" of the metrics
    int64_t total_seats = 0;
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
  // True if this has rejected a request of the same caller.
  bool enqueue(const Request& request, Job job);
  // Fails the requests that wait, and all later ones, with kStopped.
  void stop();

 private:
  friend class Ticket;
  struct Waiting {
    Request request;
    base::MonotonicTime since;
    Job job;
  };
  struct Caller {
    int64_t held() const { return seats[0] + seats[1]; }

    std::array<int64_t, 2> seats{};  // by the parity of their generation
    int64_t queued = 0, queued_bytes = 0;
    RoundRobin<Waiting> queue;
    std::optional<base::MonotonicTime> backlogged_since;
    uint64_t last_turn = 0;  // orders the callers that hold as many seats
  };
  // A caller with waiting requests. The least is served next.
  struct Turn {
    int64_t held;
    uint64_t last_turn;
    CallerId caller;
    auto operator<=>(const Turn&) const = default;
  };
  // A job that is called once the mutex is released.
  struct Decided {
    Job job;
    model::Error error;
    Ticket ticket;
  };

  // Calls `change` with the time under the mutex, and then carries out what it has decided.
  void locked(const auto& change);
  void finish(const Ticket::Grant& grant);
  void poll();

  // These need the mutex. A caller changes only within update(), which keeps `turns_` in order.
  void update(CallerId id, const auto& change);
  Ticket grant(CallerId id, Caller& caller, int64_t seats);
  void count_queued(Caller& caller, const Request& request, int sign);
  Waiting take_next(Caller& caller, base::MonotonicTime now);
  void dispatch(base::MonotonicTime now);
  void reject(Job job, model::Error error);
  void reject_newest(CallerId id);
  void expire_seats(base::MonotonicTime now);

  const Options options_;
  const Dependencies deps_;
  base::Gauge &queued_, &waiting_callers_;
  base::Counter& rejected_;
  base::Histogram& waited_;

  // Guards the rest, in lambdas that clang's analysis cannot follow.
  alignas(64) base::Mutex mutex_;
  int64_t held_ = 0, queued_bytes_ = 0;
  uint64_t generation_ = 0, turn_count_ = 0;
  base::MonotonicTime generation_start_;
  absl::node_hash_map<CallerId, Caller> callers_;
  std::set<Turn> turns_;
  std::vector<Decided> decided_;
  bool polling_ = false, stopped_ = false;
};

}  // namespace keelson::scheduler
