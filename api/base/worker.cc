#include "api/base/worker.h"

#include <utility>

#include "api/base/check.h"

namespace keelson::base {

Worker::Worker(Threads& threads, std::string name, Step step)
    : threads_(threads), name_(std::move(name)), step_(std::move(step)) {}

void Worker::start() {
  KEELSON_CHECK(!running(), "a worker is started once");
  KEELSON_CHECK(!stopped_, "a worker is not started after its stop");
  thread_ = threads_.start_worker(*this);
}

void Worker::stop() {
  stopped_ = true;
  wake();
  thread_.reset();
}

// Returns whether the thread needs a notification. This sets `woken_` and then reads `sleeping_`,
// and sleep() does the opposite, so one of them sees the other. A busy worker costs no lock.
bool Worker::mark_woken() {
  woken_ = true;
  if (!sleeping_) return false;
  const Lock lock(mutex_);
  return sleeping_;
}

void Worker::wake() {
  if (mark_woken()) signal_->wake();
}

void Worker::wake_after_batch() {
  if (mark_woken()) signal_->wake_after_batch();
}

Duration Worker::run_step() {
  // Not a plain store: the step has to see what was written before wake().
  woken_.exchange(false);
  return step_();
}

void Worker::run_until_stopped() {
  while (!stopped_) {
    const Duration idle = run_step();
    if (idle > kAtOnce) sleep(idle);
  }
}

void Worker::sleep(Duration limit) {
  const auto has_work = [this] { return woken_ || stopped_; };
  Lock lock(mutex_);
  sleeping_ = true;
  if (limit == kWhenWoken) {
    while (!has_work()) lock.wait(signal_->changed);
  } else {
    lock.wait_for(signal_->changed, limit, has_work);
  }
  sleeping_ = false;
}

}  // namespace keelson::base
