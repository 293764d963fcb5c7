// Threads as a seam: only shim/os starts real ones. A simulation overrides all three methods, and
// runs the workers of a whole server on its one thread.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "api/base/clock.h"

namespace keelson::base {

class Worker;

// A started thread; the destructor joins. The body must have been told to end before.
class Thread {
 public:
  virtual ~Thread() = default;
};

// Thread-safe.
class Threads {
 public:
  virtual ~Threads() = default;
  // Starts `body` on a new thread. `name` (at most 15 bytes) shows in ps and perf.
  virtual std::unique_ptr<Thread> start(std::string name, std::function<void()> body) = 0;
  // Runs the steps of `worker` until the result is destroyed. Only Worker::start() calls it.
  virtual std::unique_ptr<Thread> start_worker(Worker& worker);
  // Blocks the calling thread while the others go on. It is for a wait with a time limit in code
  // that cannot return meanwhile, such as a shutdown. Any other wait is a state of a Worker.
  virtual void sleep(Duration time);
};

}  // namespace keelson::base
