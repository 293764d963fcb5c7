#include "backends/native/replica/log_thread.h"

#include <optional>
#include <utility>

#include "api/base/check.h"
#include "backends/native/replica/replica.h"

namespace keelson::native {

LogThread::LogThread(base::Threads& threads, const base::Clock& clock)
    : clock_(clock),
      channel_{node::Inbox([this] { worker_.wake_after_batch(); })},
      worker_(threads, "log", [this] { return step(); }) {}

LogThread::~LogThread() = default;

void LogThread::begin(const ReplicaParts& parts, ReplicaStart start) {
  KEELSON_CHECK(replica_ == nullptr, "a log has one replica");
  replica_ = std::make_unique<Replica>(parts, channel_, std::move(start));
  replica_->begin();
}

void LogThread::start() {
  KEELSON_CHECK(replica_ != nullptr, "the first turn comes before the worker");
  replica_->begin_serving();
  worker_.start();
}

void LogThread::drain() {
  channel_.inbox.close();
  worker_.stop();
  replica_->drain();
}

void LogThread::stop() {
  KEELSON_CHECK(!worker_.running(), "one thread at a time uses the replica");
  replica_->stop();
}

base::Duration LogThread::step() {
  replica_->turn();
  const std::optional<base::MonotonicTime> next = replica_->next_wakeup();
  return next ? *next - clock_.now() : base::Worker::kWhenWoken;
}

void LogThread::post(Task task) {
  channel_.inbox.run([this, task = std::move(task)]() mutable { std::move(task)(*replica_); });
}

void LogThread::read_barrier(base::Done<backends::BarrierReply> done) {
  if (channel_.inbox.reads_full()) return std::move(done)({model::Error::kTimeout, {}});
  // The node calls this within a turn.
  channel_.inbox.read([this, done = std::move(done)](std::optional<Index> index) mutable {
    if (index) return std::move(done)({model::Error::kNone, *index});
    const bool suspended = replica_->node().suspended();
    std::move(done)({suspended ? model::Error::kNoLeader : model::Error::kTimeout, {}});
  });
}

const core::Raft& LogThread::raft_for_test() const {
  KEELSON_CHECK(replica_ != nullptr, "only a log that has started has a Raft");
  return replica_->raft();
}

}  // namespace keelson::native
