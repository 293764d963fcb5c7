// Observes all servers of a URL at once, each over a new connection and on a thread of its own, so
// that a silent one delays nothing for long.
#pragma once

#include <condition_variable>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/sql/choice/rule.h"

namespace keelson::sql {

// All outlive their user.
struct ProbeParts {
  base::Digests& digests;
  const base::Clock& clock;
  base::Threads& threads;
};

// One thread at a time. The destructor waits for the probes that still run.
class Prober {
 public:
  Prober(const Database& database, const ProbeParts& parts);

  // One observation for each address, with the history compared to `position`. A server counts as
  // unreachable if it takes about a second longer than it last did. With `patient`, it gets
  // 10 s, and more while no other has answered.
  std::vector<Observation> observe(const Position& position, bool patient);

 private:
  struct Address {
    std::string name;
    base::Duration last_duration{0};  // of a probe that got an answer
    std::string last_error;           // unless a later one got an answer
    int running = 0;
  };
  struct Probe {
    base::MonotonicTime deadline;
    std::optional<Observation> result;
    std::unique_ptr<base::Thread> thread;
  };
  // Null if too many probes of that address still run.
  Probe* start(size_t index, const Position& position) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Database& database_;
  const ProbeParts parts_;
  base::Mutex mutex_;
  std::condition_variable finished_;
  std::vector<Address> addresses_ ABSL_GUARDED_BY(mutex_);
  std::list<Probe> probes_;  // `mutex_` guards their results
};

}  // namespace keelson::sql
