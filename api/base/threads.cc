#include "api/base/threads.h"

#include "api/base/waiter.h"
#include "api/base/worker.h"

namespace keelson::base {

std::unique_ptr<Thread> Threads::start_worker(Worker& worker) {
  return start(worker.name(), [&worker] { worker.run_until_stopped(); });
}

void Threads::sleep(Duration time) {
  Waiter().sleep(time);
}

}  // namespace keelson::base
