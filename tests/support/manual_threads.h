// Threads that are none: the test runs the steps of the workers (api/base/worker.h) itself.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/base/check.h"
#include "api/base/worker.h"
#include "tests/support/manual_clock.h"

namespace keelson::tests {

// As on a real thread, a step runs only if its worker was woken or its time has come. One thread.
class ManualThreads final : public base::Threads {
 public:
  // `clock` outlives it. `pass_time` advances that clock for sleep().
  ManualThreads(const base::Clock& clock, std::function<void(base::Duration)> pass_time)
      : clock_(clock), pass_time_(std::move(pass_time)) {}
  explicit ManualThreads(ManualClock& clock)
      : ManualThreads(clock, [&clock](base::Duration time) { clock.advance(time); }) {}

  std::unique_ptr<base::Thread> start(std::string, std::function<void()>) override {
    KEELSON_CHECK(false, "simulated code starts only workers");
    return nullptr;
  }
  std::unique_ptr<base::Thread> start_worker(base::Worker& worker) override {
    return std::make_unique<Handle>(slots_.emplace_back(&worker));
  }
  // The workers that are not within a step go on meanwhile.
  void sleep(base::Duration time) override {
    pass_time_(time);
    constexpr int kRounds = 100;
    for (int round = 0; round < kRounds && step_each(); ++round) {
    }
  }

  // Runs one step of each worker that is due, in the order of their start. False if none was.
  bool step_each() {
    return step_if([](const std::string&) { return true; });
  }
  // Likewise, for the workers of one name.
  bool step(std::string_view name) {
    return step_if([name](const std::string& each) { return each == name; });
  }
  template <class Predicate>
  bool step_if(const Predicate& is_chosen) {
    bool stepped = false;
    for (Slot& slot : slots_) {
      if (!is_due(slot) || !is_chosen(slot.worker->name())) continue;
      run_step(slot);
      stepped = true;
    }
    return stepped;
  }
  // Runs steps until none is due.
  void settle() {
    for (int round = 0; step_each(); ++round)
      KEELSON_CHECK(round < 1'000'000, "the workers come to rest");
  }
  // When the next step of a chosen worker is due, unless one is woken before.
  template <class Predicate>
  std::optional<base::MonotonicTime> next_due(const Predicate& is_chosen) const {
    std::optional<base::MonotonicTime> first;
    for (const Slot& slot : slots_) {
      if (slot.worker == nullptr || !is_chosen(slot.worker->name())) continue;
      const std::optional<base::MonotonicTime> due = slot.worker->woken() ? clock_.now() : slot.due;
      if (due) first = std::min(first.value_or(*due), *due);
    }
    return first;
  }

  // If set, a worker for which it returns true is blocked, as by a disk that hangs.
  std::function<bool(const std::string& name)> is_blocked;

 private:
  struct Slot {
    explicit Slot(base::Worker* started) : worker(started) {}
    base::Worker* worker;  // null once it has stopped
    std::optional<base::MonotonicTime> due;
    bool in_step = false;
  };
  class Handle final : public base::Thread {
   public:
    explicit Handle(Slot& slot) : slot_(slot) {}
    ~Handle() override {
      KEELSON_CHECK(!slot_.in_step, "a worker is not stopped within its own step");
      slot_.worker = nullptr;
    }

   private:
    Slot& slot_;
  };

  bool is_due(const Slot& slot) const {
    if (slot.worker == nullptr || slot.in_step) return false;
    const bool has_work = slot.worker->woken() || (slot.due && *slot.due <= clock_.now());
    return has_work && !(is_blocked && is_blocked(slot.worker->name()));
  }
  void run_step(Slot& slot) {
    slot.in_step = true;
    const base::Duration idle = slot.worker->run_step();
    slot.in_step = false;
    slot.due.reset();
    if (idle != base::Worker::kWhenWoken) slot.due = clock_.now() + idle;
  }

  const base::Clock& clock_;
  const std::function<void(base::Duration)> pass_time_;
  std::list<Slot> slots_;  // a step may start or stop other workers
};

}  // namespace keelson::tests
