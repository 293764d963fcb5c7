#include "raft/peer/snapshot_receiver.h"

#include <deque>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "raft/peer/frames.h"
#include "raft/peer/responses.h"

namespace keelson::peer {
namespace {

constexpr size_t kMaxIncomingSnapshots = 4;
// Received but not yet written.
constexpr size_t kMaxBufferedBytes = size_t{1} << 20;
// The message before the file carries no client data.
constexpr size_t kMaxMessageBytes = size_t{64} << 20;

}  // namespace

// Passes one snapshot from the I/O thread that receives it to the thread that writes it.
class SnapshotReceiver::Transfer {
 public:
  Transfer(std::shared_ptr<const PeerState> from, std::shared_ptr<base::HttpAnswer> responder,
           core::Message message)
      : from_(std::move(from)),
        context_(from_->context),
        responder_(std::move(responder)),
        message_(std::move(message)) {}

  // Called on the I/O thread. Returns false to pause reading.
  bool add(std::string_view chunk) {
    const base::Lock lock(mutex_);
    if (ended_) return true;
    from_->metrics.received_bytes.add(chunk.size());
    chunks_.emplace_back(chunk);
    buffered_bytes_ += chunk.size();
    changed_.notify_all();
    return !(paused_ = buffered_bytes_ >= kMaxBufferedBytes);
  }
  void end(bool complete) {
    const base::Lock lock(mutex_);
    if (std::exchange(ended_, true)) return;
    complete_ = complete;
    changed_.notify_all();
  }

  // In place of run().
  void reject() {
    send_response(*responder_, context_.identity.cluster, 500,
                  "failed to process raft message (too many concurrent snapshots)");
  }

  // Runs on the writer thread.
  void run() {
    const std::string from = base::hex_id(message_.from.value());
    const uint64_t index = message_.snapshot->index.value();
    KEELSON_LOG(context_.logger, kInfo, "receiving database snapshot",
                {"remote-snapshot-sender-id", from}, {"incoming-snapshot-index", index});
    const PeerMetrics::Snapshots& metrics = from_->metrics.snapshots_in;
    const base::MonotonicTime start = context_.clock.now();
    metrics.in_flight.add(1);
    const absl::Status status = save();
    metrics.in_flight.add(-1);
    (status.ok() ? metrics.succeeded : metrics.failed).add();
    const base::Duration took = context_.clock.now() - start;
    if (status.ok()) return metrics.seconds.observe(std::chrono::duration<double>(took).count());
    end(false);
    const std::string error = base::error_text(status);
    KEELSON_LOG(context_.logger, kWarn, "failed to save incoming database snapshot",
                {"remote-snapshot-sender-id", from}, {"incoming-snapshot-index", index},
                {"error", error});
    send_response(*responder_, context_.identity.cluster, 500,
                  "failed to save KV snapshot (" + error + ")");
  }

 private:
  absl::Status save() {
    const std::unique_ptr<node::IncomingSnapshot> snapshot =
        context_.filter.node().on_snapshot(std::move(message_));
    if (snapshot == nullptr)
      return absl::FailedPreconditionError("this member rejected the snapshot");
    for (std::string chunk; next_chunk(chunk);) {
      if (!snapshot->write(chunk)) return absl::InternalError("cannot write the snapshot file");
    }
    if (!complete()) return absl::AbortedError("unexpected EOF");
    snapshot->finish(
        [responder = responder_, cluster = context_.identity.cluster](const absl::Status& status) {
          if (status.ok()) return send_response(*responder, cluster, 204);
          send_response(*responder, cluster, 500,
                        "failed to process raft message (" + base::error_text(status) + ")");
        });
    return absl::OkStatus();
  }
  // Blocks until the next chunk arrives. Returns false at the end of the body.
  bool next_chunk(std::string& chunk) {
    base::Lock lock(mutex_);
    while (chunks_.empty() && !ended_) lock.wait(changed_);
    if (chunks_.empty()) return false;
    chunk = std::move(chunks_.front());
    chunks_.pop_front();
    buffered_bytes_ -= chunk.size();
    if (buffered_bytes_ < kMaxBufferedBytes / 2 && std::exchange(paused_, false))
      responder_->read_on();
    return true;
  }
  bool complete() {
    const base::Lock lock(mutex_);
    return complete_;
  }

  const std::shared_ptr<const PeerState> from_;
  const Context& context_;
  const std::shared_ptr<base::HttpAnswer> responder_;
  core::Message message_;  // used only by run()
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::string> chunks_ ABSL_GUARDED_BY(mutex_);
  size_t buffered_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool paused_ ABSL_GUARDED_BY(mutex_) = false;  // reading resumes when the buffer drains
  bool ended_ ABSL_GUARDED_BY(mutex_) = false, complete_ ABSL_GUARDED_BY(mutex_) = false;
};

// Runs on an I/O thread.
class SnapshotReceiver::Receiver final : public base::HttpReceiver {
 public:
  Receiver(SnapshotReceiver& owner, std::shared_ptr<base::HttpAnswer> responder)
      : owner_(owner), responder_(std::move(responder)) {
    responder_->set_patience(owner.context_.io_timeouts);
  }

  bool on_data(std::string_view chunk) override {
    if (transfer_ != nullptr) return transfer_->add(chunk);
    if (rejected_) return true;
    prefix_.append(chunk);
    return maybe_start_transfer();
  }
  void on_whole() override {
    if (transfer_ != nullptr) return transfer_->end(true);
    if (!rejected_) reject(400, "failed to decode raft message (unexpected EOF)");
  }
  void on_end(std::string_view) override {
    if (transfer_ != nullptr) transfer_->end(false);
  }

 private:
  // Starts the transfer once the leading message is complete. Returns false to pause reading.
  bool maybe_start_transfer() {
    if (prefix_.size() < 8) return true;
    const uint64_t size = base::load_be64(prefix_.data());
    if (size > kMaxMessageBytes)
      return reject(400, "failed to decode raft message (error limit exceeded)");
    if (prefix_.size() - 8 < size) return true;
    core::Message message;
    if (!decode_message(prefix_.substr(8, size), message))
      return reject(400, "failed to decode raft message (malformed message)");
    if (message.type != core::MessageType::kSnapshot || !message.snapshot)
      return reject(400, "wrong raft message type");
    const std::shared_ptr<Peer> peer = owner_.peers_.find(message.from);
    if (peer == nullptr || !owner_.context_.filter.accepts(message))
      return reject(
          500, "failed to process raft message (unknown or removed sender, or wrong recipient)");
    const std::string rest = std::exchange(prefix_, {}).substr(8 + size);
    auto transfer = std::make_shared<Transfer>(peer->state(), responder_, std::move(message));
    rejected_ = !owner_.start(transfer);
    if (rejected_) return true;
    transfer_ = std::move(transfer);
    return rest.empty() || transfer_->add(rest);
  }
  bool reject(int status, std::string_view text) {
    rejected_ = true;
    prefix_.clear();
    send_response(*responder_, owner_.context_.identity.cluster, status, text);
    return true;
  }

  SnapshotReceiver& owner_;
  const std::shared_ptr<base::HttpAnswer> responder_;
  std::string prefix_;  // the start of the body, until the message is complete
  bool rejected_ = false;
  std::shared_ptr<Transfer> transfer_;
};

SnapshotReceiver::SnapshotReceiver(const Context& context, const PeerSet& peers,
                                   base::Threads& threads)
    : context_(context),
      peers_(peers),
      tasks_(threads, context.clock,
             {.name = "snapshot-in", .max_threads = kMaxIncomingSnapshots, .max_queued = 0}) {}

std::unique_ptr<base::HttpReceiver> SnapshotReceiver::open(
    std::shared_ptr<base::HttpAnswer> responder) {
  return std::make_unique<Receiver>(*this, std::move(responder));
}

bool SnapshotReceiver::start(const std::shared_ptr<Transfer>& transfer) {
  const base::Lock lock(mutex_);
  std::erase_if(transfers_, [](const auto& weak) { return weak.expired(); });
  const auto job = [transfer](base::JobStatus status) {
    status == base::JobStatus::kRun ? transfer->run() : transfer->reject();
  };
  if (stopped_) transfer->reject();
  if (stopped_ || !tasks_.post(job)) return false;
  transfers_.push_back(transfer);
  return true;
}

void SnapshotReceiver::stop() {
  {
    const base::Lock lock(mutex_);
    stopped_ = true;
    for (const auto& weak : transfers_) {
      if (const auto transfer = weak.lock()) transfer->end(false);
    }
  }
  tasks_.stop();
}

}  // namespace keelson::peer
