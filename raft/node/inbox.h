// The queue that carries inputs from other threads to the node's thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/wake_batch.h"
#include "raft/core/message.h"
#include "raft/node/proposal_tracker.h"
#include "raft/node/read_index_queue.h"

namespace keelson::node {

struct Proposal {
  ProposalId id = 0;
  core::EntryType type = core::EntryType::kNormal;
  std::string data;
  Term only_in = Term();  // if set, refused unless this member is the leader in that term
};

using Task = absl::AnyInvocable<void() &&>;  // runs on the node's thread

struct Inputs {
  std::vector<core::Message> messages;  // from peers
  std::vector<Task> tasks;
  std::vector<Proposal> proposals;
  std::vector<ReadDone> reads;
  bool empty() const {
    return messages.empty() && tasks.empty() && proposals.empty() && reads.empty();
  }
};

// Thread-safe. Only wait() blocks.
class Inbox {
 public:
  void propose(std::vector<Proposal> proposals);
  void receive(core::Message message);
  void read(ReadDone done);
  // Whether further reads should be refused. They pile up while the node loads a snapshot, even
  // those whose clients have given up.
  bool reads_full() const { return queued_reads_.load(std::memory_order_relaxed) >= kMaxReads; }
  void run(Task task);
  // Makes wait() return false once the queue is drained.
  void close();

  bool empty();

  // Blocks until there is input or `timeout` expires, then moves everything queued to `inputs`.
  // REQUIRES: `inputs` is empty.
  bool wait(Inputs& inputs, std::optional<base::Duration> timeout);

 private:
  static constexpr size_t kMaxReads = 100'000;

  struct Signal final : base::Wakeable {
    void wake() override { changed.notify_one(); }
    std::condition_variable changed;
  };

  template <class Add>
  void put(Add add);

  base::Mutex mutex_;
  const std::shared_ptr<Signal> signal_ = std::make_shared<Signal>();
  Inputs inputs_ ABSL_GUARDED_BY(mutex_);
  bool waiting_ ABSL_GUARDED_BY(mutex_) = false;  // wait() needs a notification
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::atomic<size_t> queued_reads_{0};  // written under mutex_
};

}  // namespace keelson::node
