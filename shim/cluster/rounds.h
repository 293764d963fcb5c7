// What a member does from time to time for the whole cluster, beside serving it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "api/base/clock.h"
#include "api/base/threads.h"
#include "api/base/waiter.h"

namespace keelson::cluster {

struct Round {
  base::Duration every;  // from the end of one to the next; 0: never
  std::function<void()> run;
};

// One thread runs them, one after the other, from construction to destruction.
class Rounds {
 public:
  // `waiter` is the one that the rounds wait with; it is stopped here. All outlive the rounds.
  Rounds(std::vector<Round> rounds, base::Waiter& waiter, const base::Clock& clock,
         base::Threads& threads);
  ~Rounds();

 private:
  void run();

  const std::vector<Round> rounds_;
  base::Waiter& waiter_;
  const base::Clock& clock_;
  std::unique_ptr<base::Thread> thread_;  // last: uses all above
};

}  // namespace keelson::cluster
