#include "raft/node/work.h"

#include <iterator>
#include <utility>

#include "api/base/check.h"

namespace keelson::node {

// Only the first thing that comes wakes the thread.
template <class Add>
void Inbox::put(Add add) {
  bool sleeps = false;
  {
    base::Lock lock(mutex_);
    add(work_);
    sleeps = std::exchange(waits_, false);
  }
  if (sleeps) wake_.notify_one();
}

void Inbox::propose(std::vector<Proposal> proposals) {
  put([&](Work& work) {
    if (work.proposals.empty()) {
      work.proposals = std::move(proposals);
    } else {
      std::move(proposals.begin(), proposals.end(), std::back_inserter(work.proposals));
    }
  });
}

void Inbox::receive(core::Message message) {
  // Others go on talking: the last turn would never come.
  put([&](Work& work) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!closed_) work.messages.push_back(std::move(message));
  });
}

void Inbox::read(ReadDone done) {
  put([&](Work& work) { work.reads.push_back(std::move(done)); });
}

void Inbox::run(Task task) {
  put([&](Work& work) { work.tasks.push_back(std::move(task)); });
}

void Inbox::close() {
  {
    base::Lock lock(mutex_);
    closed_ = true;
    waits_ = false;
  }
  wake_.notify_one();
}

bool Inbox::empty() {
  base::Lock lock(mutex_);
  return work_.empty();
}

bool Inbox::wait(Work& work, std::optional<base::Duration> at_most) {
  KEELSON_CHECK(work.empty(), "the previous work is done");
  base::Lock lock(mutex_);
  const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    waits_ = work_.empty() && !closed_;
    return !waits_;
  };
  if (!at_most) {
    while (!ready()) lock.wait(wake_);
  } else if (!ready() && *at_most > base::Duration::zero()) {
    lock.wait_for(wake_, *at_most, ready);
  }
  waits_ = false;
  std::swap(work, work_);
  return !closed_ || !work.empty();
}

}  // namespace keelson::node
