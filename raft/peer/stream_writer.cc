#include "raft/peer/stream_writer.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "raft/peer/stream_reader.h"

namespace keelson::peer {
namespace {

// What waits for a member that reads slowly. More is dropped: Raft sends it again, from its log.
constexpr size_t kMostQueued = size_t{64} << 20;
constexpr base::MonotonicTime kNever{base::Duration::max()};

}  // namespace

// Runs on an io thread.
class StreamWriter::Receiver final : public base::HttpReceiver {
 public:
  Receiver(std::shared_ptr<StreamWriter> writer, std::shared_ptr<base::HttpAnswer> answer)
      : writer_(std::move(writer)), answer_(std::move(answer)) {}
  bool on_data(std::string_view) override { return true; }
  void on_whole() override {}
  void on_end(std::string_view error) override { writer_->detach(*answer_, error); }

 private:
  const std::shared_ptr<StreamWriter> writer_;
  const std::shared_ptr<base::HttpAnswer> answer_;
};

std::unique_ptr<base::HttpReceiver> StreamWriter::attach(std::shared_ptr<base::HttpAnswer> answer) {
  const Shared& shared = member_->shared;
  auto receiver = std::make_unique<Receiver>(shared_from_this(), answer);
  answer->set_patience({base::Duration(0), kSilence});
  answer->respond({200,
                   {{"x-server-version", std::string(base::kEtcdVersion)},
                    {"x-etcd-cluster-id", base::hex_id(shared.identity.cluster.value())}},
                   ""});
  {
    const base::Lock lock(mutex_);
    if (stopped_) {
      answer->finish();
      return receiver;
    }
    if (answer_ != nullptr) answer_->finish();
    answer_ = std::move(answer);
    frames_ = make_writer(kind_);
    next_ = shared.clock.now() + kHeartbeatEvery;
  }
  member_->on_heard();
  shared.wake();  // there are heartbeats to be said
  return receiver;
}

void StreamWriter::detach(const base::HttpAnswer& answer, std::string_view error) {
  {
    const base::Lock lock(mutex_);
    if (answer_.get() != &answer) return;  // another one has taken its place
    answer_ = nullptr;
    if (stopped_) return;
  }
  member_->on_failed("write stream " + std::string(name_of(kind_)), error);
  member_->shared.gate.node().on_unreachable(member_->id);
}

StreamWriter::Taken StreamWriter::send(const core::Message& message) {
  const base::Lock lock(mutex_);
  if (answer_ == nullptr) return Taken::kNoStream;
  // The largest message does not count, or one large request would drop everything after it.
  const size_t queued = answer_->queued_bytes();
  largest_ = std::min(largest_, queued);
  const bool was_full = std::exchange(full_, queued - largest_ >= kMostQueued);
  if (full_ && !was_full)
    KEELSON_LOG(member_->shared.logger, kWarn,
                "dropped internal Raft message since sending buffer is full",
                {"remote-peer-id", base::hex_id(member_->id.value())},
                {"remote-peer-name", name_of(kind_)});
  if (full_) return Taken::kFull;
  Pieces pieces;
  frames_->add(message, pieces);
  write(std::move(pieces));
  return Taken::kYes;
}

void StreamWriter::write(Pieces pieces) {
  size_t bytes = 0;
  for (base::Payload& piece : pieces.take()) {
    bytes += piece.size();
    member_->figures.sent_bytes.add(piece.size());
    answer_->send(std::move(piece));
  }
  largest_ = std::max(largest_, bytes);
}

base::MonotonicTime StreamWriter::tick(base::MonotonicTime now) {
  const base::Lock lock(mutex_);
  if (answer_ == nullptr) return kNever;
  if (now < next_) return next_;
  Pieces pieces;
  frames_->add_heartbeat(pieces);
  write(std::move(pieces));
  return next_ = now + kHeartbeatEvery;
}

void StreamWriter::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  if (answer_ != nullptr) answer_->finish();
}

}  // namespace keelson::peer
