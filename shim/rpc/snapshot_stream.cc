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

#include "api/base/wire.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/paced_stream.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
namespace wire = base::wire;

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
    if (!well_formed(message_)) return fail(*call_, Error::kMalformedMessage);
    if (!slot_->taken()) return fail(*call_, Error::kTooManySnapshots);
    context_.store.snapshot(shared_from_this());
  }
  // The client has taken enough to get more.
  void pump() {
    std::lock_guard lock(mutex_);
    writable_.notify_one();
  }

  void begin(uint64_t size) override {
    version_ = context_.store.status().storage_version;
    digest_ = context_.digests.sha256();
    remaining_ = size;
  }
  Room wait(base::Duration limit) override {
    std::unique_lock lock(mutex_);
    auto full = [&] { return call_->queued_bytes() >= kSnapshotQueueLimit; };
    writable_.wait_for(lock, limit, [&] { return call_->cancelled() || !full(); });
    if (call_->cancelled()) return Room::kGone;
    return full() ? Room::kFull : Room::kFree;
  }
  void take(std::string_view bytes) override {
    transport::AnswerBatch batch;
    while (!bytes.empty()) {
      const std::string_view more = bytes.substr(0, kBlobBytes - blob_.size());
      bytes.remove_prefix(more.size());
      blob_ += more;
      if (blob_.size() == kBlobBytes) send_blob();
    }
  }
  void end(Error error) override {
    slot_.reset();  // first: who sees the end may begin another
    if (error != Error::kNone) return fail(*call_, error);
    if (!blob_.empty()) send_blob();
    std::array<char, 32> sum = digest_->finish();
    send({sum.data(), sum.size()});
    call_->finish({});
  }

 private:
  // As etcd's, all are full but for the last.
  void send_blob() {
    digest_->update(blob_);
    remaining_ -= blob_.size();
    send(blob_);
    blob_.clear();
  }
  // SnapshotResponse{remaining_bytes 2, blob 3, version 4}; etcd sends no header.
  void send(std::string_view blob) {
    base::Payload payload;
    payload.head.reserve(blob.size() + 32);
    wire::append_uint(payload.head, 2, remaining_);
    wire::append_bytes(payload.head, 3, blob);
    wire::append_bytes(payload.head, 4, version_);
    call_->send(std::move(payload));
  }

  ServiceContext& context_;
  const transport::CallPtr call_;
  const std::string message_;
  std::mutex mutex_;
  std::condition_variable writable_;
  // Of the snapshot's thread, once it has begun.
  std::optional<Slot> slot_;
  std::unique_ptr<base::Sha256> digest_;
  std::string version_;
  std::string blob_;  // the next one, not full yet
  uint64_t remaining_ = 0;
};
}  // namespace

void add_snapshot_method(transport::MethodTable& table, ServiceContext& context) {
  add_paced_stream<SnapshotStream>(table, context, "/etcdserverpb.Maintenance/Snapshot");
}

}  // namespace keelson::rpc
