#include "shim/rpc/snapshot_stream.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "api/base/wake_batch.h"
#include "api/proto/rpc.pb.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/paced_stream.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/typed_method.h"

namespace keelson::rpc {

namespace {
using model::Error;
namespace pb = etcdserverpb;

constexpr size_t kBlobBytes = 32 * 1024;
constexpr size_t kSnapshotQueueLimit = 1024 * 1024;
// Each snapshot that is being read is a thread and a state that is pinned: without a bound one
// client that reads none of them takes all memory.
constexpr int kMostSnapshots = 8;

// One of the snapshots that are being read, as long as it lives.
class Slot {
 public:
  explicit Slot(const ServiceContext& context)
      : open_(context.open_snapshots), taken_(open_->fetch_add(1) < kMostSnapshots) {
    if (!taken_) --*open_;
  }
  Slot(const Slot&) = delete;
  Slot& operator=(const Slot&) = delete;
  ~Slot() {
    if (taken_) --*open_;
  }
  bool taken() const { return taken_; }

 private:
  const std::shared_ptr<std::atomic<int>> open_;
  const bool taken_;
};

// Shared by the handler (io thread) and the snapshot's own thread, which does the work.
class SnapshotStream final : public model::SnapshotReceiver,
                             public std::enable_shared_from_this<SnapshotStream> {
 public:
  SnapshotStream(ServiceContext& context, transport::CallPtr call, std::string message)
      : context_(context), call_(std::move(call)), message_(std::move(message)), slot_(context) {}

  void start() {
    pb::SnapshotRequest request;
    if (!parse_request(*call_, MethodKind::kStreaming, message_, request)) return;
    if (!slot_->taken()) return fail(*call_, Error::kTooManySnapshots);
    context_.store.snapshot(shared_from_this());
  }
  // The client has taken enough to get more.
  void pump() {
    std::lock_guard lock(mutex_);
    writable_.notify_one();
  }

  void begin(uint64_t size) override {
    next_.set_version(context_.store.status().storage_version);
    digest_ = context_.digests.sha256();
    next_.set_remaining_bytes(size);
  }
  Room wait(base::Duration limit) override {
    std::unique_lock lock(mutex_);
    auto full = [&] { return call_->queued_bytes() >= kSnapshotQueueLimit; };
    writable_.wait_for(lock, limit, [&] { return call_->cancelled() || !full(); });
    if (call_->cancelled()) return Room::kGone;
    return full() ? Room::kFull : Room::kFree;
  }
  void take(std::string_view bytes) override {
    const base::WakeBatch batch;
    while (!bytes.empty()) {
      const std::string_view more = bytes.substr(0, kBlobBytes - next_.blob().size());
      bytes.remove_prefix(more.size());
      next_.mutable_blob()->append(more);
      if (next_.blob().size() == kBlobBytes) send_blob();
    }
  }
  void end(Error error) override {
    slot_.reset();  // first: who sees the end may begin another
    if (error != Error::kNone) return fail(*call_, error);
    if (!next_.blob().empty()) send_blob();
    std::array<char, 32> sum = digest_->finish();
    next_.set_blob(sum.data(), sum.size());
    send();
    call_->finish({});
  }

 private:
  // As etcd's, all are full but for the last.
  void send_blob() {
    digest_->update(next_.blob());
    next_.set_remaining_bytes(next_.remaining_bytes() - next_.blob().size());
    send();
  }
  void send() {
    call_->send(base::Payload(next_.SerializeAsString()));
    next_.clear_blob();
  }

  ServiceContext& context_;
  const transport::CallPtr call_;
  const std::string message_;
  std::mutex mutex_;
  std::condition_variable writable_;
  // Of the snapshot's thread, once it has begun.
  std::optional<Slot> slot_;
  std::unique_ptr<base::Sha256> digest_;
  pb::SnapshotResponse next_;  // its blob is being filled; as in etcd, it has no header
};
}  // namespace

void add_snapshot_method(transport::MethodTable& table, ServiceContext& context) {
  add_paced_stream<SnapshotStream>(table, context, "/etcdserverpb.Maintenance/Snapshot");
}

}  // namespace keelson::rpc
