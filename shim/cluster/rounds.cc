#include "shim/cluster/rounds.h"

#include <algorithm>
#include <utility>

namespace keelson::cluster {

Rounds::Rounds(std::vector<Round> rounds, base::Waiter& waiter, const base::Clock& clock,
               base::Threads& threads)
    : rounds_(std::move(rounds)), waiter_(waiter), clock_(clock) {
  thread_ = threads.start("members", [this] { run(); });
}

Rounds::~Rounds() {
  waiter_.stop();
  thread_.reset();
}

void Rounds::run() {
  constexpr base::Duration kNever = std::chrono::hours(24 * 365);
  std::vector<base::MonotonicTime> due;
  for (const Round& round : rounds_) due.push_back(clock_.now() + round.every);
  for (;;) {
    base::Duration rest = kNever;
    for (size_t i = 0; i < rounds_.size(); ++i) {
      if (rounds_[i].every <= base::Duration::zero()) continue;
      if (due[i] <= clock_.now()) {
        rounds_[i].run();
        due[i] = clock_.now() + rounds_[i].every;
      }
      rest = std::min(rest, due[i] - clock_.now());
    }
    if (!waiter_.sleep(std::max(rest, base::Duration::zero()))) return;
  }
}

}  // namespace keelson::cluster
