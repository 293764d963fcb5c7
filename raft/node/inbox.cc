#include "raft/node/inbox.h"

#include <iterator>
#include <utility>

#include "api/base/check.h"

namespace keelson::node {

namespace {
constexpr size_t kMaxQueuedHeartbeats = 1024;

// A follower takes no input while it loads a snapshot, and the leader sends it a heartbeat for
// every batch of reads. Raft tolerates their loss, so in a long queue the newest replaces the last.
bool replace_heartbeat(std::vector<core::Message>& queue, core::Message& message) {
  if (queue.size() < kMaxQueuedHeartbeats || message.type != core::MessageType::kHeartbeat ||
      queue.back().type != message.type || queue.back().term > message.term) {
    return false;
  }
  queue.back() = std::move(message);
  return true;
}

bool is_positive_response(const core::Message& message) {
  const bool is_response = message.type == core::MessageType::kAppendResponse ||
                           message.type == core::MessageType::kHeartbeatResponse;
  return is_response && !message.reject;
}
}  // namespace

bool Inputs::empty() const {
  return messages.size() + tasks.size() + proposals.size() + reads.size() == 0;
}

template <class Add>
void Inbox::put(Add add) {
  {
    base::Lock lock(mutex_);
    add(inputs_);
  }
  on_input_();
}

void Inbox::propose(std::vector<Proposal> proposals) {
  put([&](Inputs& inputs) {
    if (inputs.proposals.empty()) {
      inputs.proposals = std::move(proposals);
    } else {
      std::move(proposals.begin(), proposals.end(), std::back_inserter(inputs.proposals));
    }
  });
}

void Inbox::receive(core::Message message) {
  base::Lock lock(mutex_);
  const bool can_wait = message.term == responses_wait_in_ && is_positive_response(message);
  if (!closed_ && !replace_heartbeat(inputs_.messages, message))
    inputs_.messages.push_back(std::move(message));
  lock.unlock();
  if (!can_wait) on_input_();
}

void Inbox::let_responses_wait(Term term) {
  base::Lock lock(mutex_);
  responses_wait_in_ = term;
}

void Inbox::read(ReadDone done) {
  put([&](Inputs& inputs) {
    inputs.reads.push_back(std::move(done));
    queued_reads_.store(inputs.reads.size(), std::memory_order_relaxed);
  });
}

void Inbox::run(Task task) {
  put([&](Inputs& inputs) { inputs.tasks.push_back(std::move(task)); });
}

void Inbox::close() {
  base::Lock lock(mutex_);
  closed_ = true;
}

void Inbox::take(Inputs& inputs) {
  KEELSON_CHECK(inputs.empty(), "the previous inputs must be consumed first");
  base::Lock lock(mutex_);
  std::swap(inputs, inputs_);
  responses_wait_in_.reset();
  queued_reads_.store(0, std::memory_order_relaxed);
}

}  // namespace keelson::node
