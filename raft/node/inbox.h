// The queue that carries inputs from other threads to the node's thread.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/mutex.h"
#include "raft/core/message.h"
#include "raft/node/proposal.h"
#include "raft/node/read_index_queue.h"

namespace keelson::node {

using Task = absl::AnyInvocable<void() &&>;  // runs on the node's thread

struct Inputs {
  std::vector<core::Message> messages;  // from peers
  std::vector<Task> tasks;
  std::vector<Proposal> proposals;
  std::vector<ReadDone> reads;
  bool empty() const;
};

// Thread-safe and non-blocking.
class Inbox {
 public:
  // `on_input` has the node's thread call take(). It is called after each input, without a lock.
  explicit Inbox(std::function<void()> on_input) : on_input_(std::move(on_input)) {}

  void propose(std::vector<Proposal> proposals);
  void receive(core::Message message);
  void read(ReadDone done);
  // Whether further reads should be refused. They pile up while the node loads a snapshot, even
  // those whose clients have given up.
  bool reads_full() const { return queued_reads_.load(std::memory_order_relaxed) >= kMaxReads; }
  void run(Task task);
  // Has the node's thread look at its state, without an input.
  void wake() const { on_input_(); }
  // Drops messages from now on. Peers keep sending, so a shutdown could never drain the queue.
  void close();

  // Moves everything that is queued to `inputs`. REQUIRES: `inputs` is empty.
  void take(Inputs& inputs);
  // Until the next take(), acknowledgements and heartbeat responses of `term` wait for that,
  // without a call of `on_input`. See core::is_quiet_leader().
  void let_responses_wait(Term term);

 private:
  static constexpr size_t kMaxReads = 100'000;

  template <class Add>
  void put(Add add);

  const std::function<void()> on_input_;
  base::Mutex mutex_;
  Inputs inputs_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<Term> responses_wait_in_ ABSL_GUARDED_BY(mutex_);
  std::atomic<size_t> queued_reads_{0};  // written under mutex_
};

}  // namespace keelson::node
