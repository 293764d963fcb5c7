#include "raft/peer/snapshot_receiver.h"

#include <deque>
#include <utility>

#include "api/base/bytes.h"
#include "raft/peer/answers.h"
#include "raft/peer/frames.h"

namespace keelson::peer {
namespace {

constexpr size_t kMostAtOnce = 4;
// What has come and is not written yet.
constexpr size_t kMostHeld = size_t{1} << 20;
// The message before the file carries no client data.
constexpr size_t kMaxMessageBytes = size_t{64} << 20;

}  // namespace

// One snapshot, between the io thread that it comes on and the thread that writes it.
class SnapshotReceiver::Transfer {
 public:
  Transfer(std::shared_ptr<const Contact> from, std::shared_ptr<base::HttpAnswer> answer,
           core::Message message)
      : from_(std::move(from)),
        shared_(from_->shared),
        answer_(std::move(answer)),
        message_(std::move(message)) {}

  // The io thread's. False: it is enough for now.
  bool add(std::string_view piece) {
    const base::Lock lock(mutex_);
    if (over_) return true;
    from_->figures.received_bytes.add(piece.size());
    pieces_.emplace_back(piece);
    held_ += piece.size();
    changed_.notify_all();
    return !(waits_ = held_ >= kMostHeld);
  }
  void end(bool whole) {
    const base::Lock lock(mutex_);
    if (std::exchange(over_, true)) return;
    whole_ = whole;
    changed_.notify_all();
  }

  // The other thread's.
  void run() {
    const std::string from = base::hex_id(message_.from.value());
    const uint64_t index = message_.snapshot->index.value();
    KEELSON_LOG(shared_.logger, kInfo, "receiving database snapshot",
                {"remote-snapshot-sender-id", from}, {"incoming-snapshot-index", index});
    const Figures::Snapshots& figures = from_->figures.snapshots_in;
    const base::MonotonicTime start = shared_.clock.now();
    figures.under_way.add(1);
    const std::string error = save();
    figures.under_way.add(-1);
    (error.empty() ? figures.whole : figures.failed).add();
    const base::Duration took = shared_.clock.now() - start;
    if (error.empty()) return figures.seconds.observe(std::chrono::duration<double>(took).count());
    end(false);
    KEELSON_LOG(shared_.logger, kWarn, "failed to save incoming database snapshot",
                {"remote-snapshot-sender-id", from}, {"incoming-snapshot-index", index},
                {"error", error});
    answer(*answer_, shared_.identity.cluster, 500, "failed to save KV snapshot (" + error + ")");
  }

 private:
  // "" or why the file is not kept.
  std::string save() {
    const std::unique_ptr<node::SnapshotIntake> intake =
        shared_.gate.node().on_snapshot(std::move(message_));
    if (intake == nullptr) return "this member does not want it";
    for (std::string piece; next(piece);) {
      if (!intake->write(piece)) return "it cannot be written";
    }
    if (!whole()) return "unexpected EOF";
    intake->finish([to = answer_, cluster = shared_.identity.cluster](const std::string& error) {
      if (error.empty()) return answer(*to, cluster, 204);
      answer(*to, cluster, 500, "failed to process raft message (" + error + ")");
    });
    return "";
  }
  // Waits for more. False: that was all.
  bool next(std::string& piece) {
    base::Lock lock(mutex_);
    while (pieces_.empty() && !over_) lock.wait(changed_);
    if (pieces_.empty()) return false;
    piece = std::move(pieces_.front());
    pieces_.pop_front();
    held_ -= piece.size();
    if (held_ < kMostHeld / 2 && std::exchange(waits_, false)) answer_->read_on();
    return true;
  }
  bool whole() {
    const base::Lock lock(mutex_);
    return whole_;
  }

  const std::shared_ptr<const Contact> from_;
  const Shared& shared_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  core::Message message_;  // run()'s
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::string> pieces_ ABSL_GUARDED_BY(mutex_);
  size_t held_ ABSL_GUARDED_BY(mutex_) = 0;
  bool waits_ ABSL_GUARDED_BY(mutex_) = false;  // the sender, until there is room
  bool over_ ABSL_GUARDED_BY(mutex_) = false, whole_ ABSL_GUARDED_BY(mutex_) = false;
};

// Runs on an io thread.
class SnapshotReceiver::Receiver final : public base::HttpReceiver {
 public:
  Receiver(SnapshotReceiver& owner, std::shared_ptr<base::HttpAnswer> answer)
      : owner_(owner), answer_(std::move(answer)) {
    answer_->set_patience({kSilence, kSilence});
  }

  bool on_data(std::string_view piece) override {
    if (transfer_ != nullptr) return transfer_->add(piece);
    if (refused_) return true;
    start_.append(piece);
    return begin();
  }
  void on_whole() override {
    if (transfer_ != nullptr) return transfer_->end(true);
    if (!refused_) refuse(400, "failed to decode raft message (unexpected EOF)");
  }
  void on_end(std::string_view) override {
    if (transfer_ != nullptr) transfer_->end(false);
  }

 private:
  // The message is there, or more has to come for it.
  bool begin() {
    if (start_.size() < 8) return true;
    const uint64_t size = base::load_be64(start_.data());
    if (size > kMaxMessageBytes)
      return refuse(400, "failed to decode raft message (error limit exceeded)");
    if (start_.size() - 8 < size) return true;
    core::Message message;
    if (!decode_message(start_.substr(8, size), message))
      return refuse(400, "failed to decode raft message (it is malformed)");
    if (message.type != core::MessageType::kSnapshot || !message.snapshot)
      return refuse(400, "wrong raft message type");
    const std::shared_ptr<Link> link = owner_.roster_.find(message.from);
    if (link == nullptr || !owner_.shared_.gate.admits(message))
      return refuse(500, "failed to process raft message (it is not from or for a member)");
    const std::string rest = std::exchange(start_, {}).substr(8 + size);
    auto transfer = std::make_shared<Transfer>(link->contact(), answer_, std::move(message));
    if (!owner_.start(transfer))
      return refuse(500, "failed to process raft message (too many snapshots at once)");
    transfer_ = std::move(transfer);
    return rest.empty() || transfer_->add(rest);
  }
  bool refuse(int status, std::string_view text) {
    refused_ = true;
    start_.clear();
    answer(*answer_, owner_.shared_.identity.cluster, status, text);
    return true;
  }

  SnapshotReceiver& owner_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  std::string start_;  // of the body, until the message is whole
  bool refused_ = false;
  std::shared_ptr<Transfer> transfer_;
};

SnapshotReceiver::SnapshotReceiver(const Shared& shared, const Roster& roster,
                                   base::Threads& threads)
    : shared_(shared), roster_(roster), errands_(threads, kMostAtOnce) {}

std::unique_ptr<base::HttpReceiver> SnapshotReceiver::open(
    std::shared_ptr<base::HttpAnswer> answer) {
  return std::make_unique<Receiver>(*this, std::move(answer));
}

bool SnapshotReceiver::start(const std::shared_ptr<Transfer>& transfer) {
  const base::Lock lock(mutex_);
  std::erase_if(transfers_, [](const auto& one) { return one.expired(); });
  if (stopped_ || !errands_.start("snapshot-in", [transfer] { transfer->run(); })) return false;
  transfers_.push_back(transfer);
  return true;
}

void SnapshotReceiver::stop() {
  {
    const base::Lock lock(mutex_);
    stopped_ = true;
    for (const auto& one : transfers_) {
      if (const auto transfer = one.lock()) transfer->end(false);
    }
  }
  errands_.stop();
}

}  // namespace keelson::peer
