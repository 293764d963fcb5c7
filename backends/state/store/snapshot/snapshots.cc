#include "backends/state/store/snapshot/snapshots.h"

#include <algorithm>
#include <utility>

#include "api/base/seconds.h"
#include "api/base/status.h"
#include "api/model/job_error.h"
#include "backends/state/store/snapshot/pinned_state.h"

namespace keelson::store {
namespace {

using model::Error;
using Room = model::SnapshotReceiver::Room;

// kSnapshotNotRead names both.
constexpr uint64_t kMinProgressBytes = uint64_t{1} << 20;
constexpr base::Duration kProgressTimeout = std::chrono::minutes(5);
constexpr size_t kChunkBytes = size_t{256} << 10;
constexpr base::Duration kReceiverWait = std::chrono::milliseconds(100);

// Delivers a database file at the receiver's pace.
class PacedTaker final : public backends::CheckpointTaker {
 public:
  // `ended` says why the snapshot has to end, kNone as long as it need not.
  PacedTaker(model::SnapshotReceiver& receiver, base::Clock& clock,
             absl::FunctionRef<Error()> ended)
      : receiver_(receiver), clock_(clock), ended_(ended) {}

  // kNone after all bytes were taken.
  Error error() const { return error_; }

  bool wanted() override {
    error_ = receiver_.wait(base::Duration(0)) == Room::kGone ? Error::kCanceled : ended_();
    return error_ == Error::kNone;
  }
  void begin(uint64_t size) override {
    receiver_.begin(size);
    last_progress_ = clock_.now();
  }
  bool take(std::string_view bytes) override {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(kChunkBytes, bytes.size()))) {
      if (error_ = wait_for_receiver(); error_ != Error::kNone) return false;
      const std::string_view chunk = bytes.substr(0, kChunkBytes);
      receiver_.take(chunk);
      taken_ += chunk.size();
      if (taken_ < kMinProgressBytes) continue;
      taken_ = 0;
      last_progress_ = clock_.now();
    }
    return true;
  }

 private:
  Error wait_for_receiver() {
    while (true) {
      const Room room = receiver_.wait(kReceiverWait);
      if (room == Room::kGone) return Error::kCanceled;
      if (Error error = ended_(); error != Error::kNone) return error;
      if (room == Room::kFree) return Error::kNone;
      if (clock_.now() - last_progress_ > kProgressTimeout) return Error::kSnapshotNotRead;
    }
  }

  model::SnapshotReceiver& receiver_;
  base::Clock& clock_;
  const absl::FunctionRef<Error()> ended_;
  Error error_ = Error::kNone;
  uint64_t taken_ = 0;  // since last_progress_
  base::MonotonicTime last_progress_;
};

}  // namespace

Snapshots::Snapshots(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      executor_(env.make_executor({"snapshot", base::Executor::kUnlimited})) {}

void Snapshots::send(std::shared_ptr<model::SnapshotReceiver> receiver) {
  if (deps_.member.stopped() || !env_.options.write_snapshot) return receiver->end(Error::kStopped);
  executor_.post([this, receiver = std::move(receiver)](base::JobStatus status) {
    if (status != base::JobStatus::kRun) return receiver->end(model::error_of(status));
    run(*receiver);
  });
}

bool Snapshots::with_pinned_state(PinnedVisitor visit) {
  if (deps_.gate.removal_has_priority() || space_is_short()) deps_.gate.yield_to_removal();
  const std::shared_ptr<EngineLoan> loan = deps_.slot.lend();
  const std::shared_ptr<engine::Engine> engine = loan->get();
  std::unique_ptr<backends::CheckpointSource> source = pin_state(engine, deps_.gate);
  if (source == nullptr) return false;
  env_.metrics.open_reads.add(1);
  deps_.gate.held_memory().open(deps_.slot.read()->required_bytes());
  visit(*source, [&] {
    if (deps_.member.stopped()) return Error::kStopped;
    if (space_is_short()) return Error::kSnapshotHoldsSpace;
    return loan->get() == nullptr || memory_is_short(*engine) ? Error::kSnapshotInTheWay
                                                              : Error::kNone;
  });
  source.reset();
  deps_.gate.held_memory().close();
  env_.metrics.open_reads.add(-1);
  return true;
}

absl::Status Snapshots::read_state(Visitor visit) {
  absl::Status result = absl::UnavailableError("the member is installing a snapshot");
  with_pinned_state([&](const backends::CheckpointSource& source, auto ended) {
    result = visit(source, [&] {
      const Error error = ended();
      return error == Error::kNone ? absl::OkStatus()
                                   : absl::AbortedError(std::string(model::text_of(error)));
    });
  });
  return result;
}

void Snapshots::run(model::SnapshotReceiver& receiver) {
  base::MonotonicTime begun;
  absl::Status written;
  Error error = Error::kNone;
  const bool pinned = with_pinned_state([&](const backends::CheckpointSource& source, auto ended) {
    begun = env_.clock.now();
    PacedTaker taker(receiver, env_.clock, ended);
    written = env_.options.write_snapshot(source, taker);
    error = written.ok() ? taker.error() : Error::kSnapshotFailed;
  });
  if (!pinned) return receiver.end(engine::kKeysReleased);
  const base::Duration took = env_.clock.now() - begun;
  env_.metrics.snapshot_seconds.observe(base::seconds(took));
  if (error != Error::kNone && error != Error::kCanceled && error != Error::kStopped) {
    KEELSON_LOG(
        env_.logger, kWarn, "failed to send a snapshot to a client",
        {"error", written.ok() ? std::string(model::text_of(error)) : base::error_text(written)},
        {"took", took});
  }
  receiver.end(error);
}

// The quota and the disk count compacted rows until they are removed, so a reader could cause
// NOSPACE. While checkpoints fail, they would stay without it too.
bool Snapshots::space_is_short() {
  const int64_t quota = env_.options.quota_bytes;
  EngineSlot::Reading now = deps_.slot.read();
  return now->removal_due() && (now->values() == nullptr || !now->values()->failing()) &&
         ((quota != 0 && now->live_row_bytes() > quota / 10 * 9) || deps_.storage.short_of_space());
}

// Whether memory runs short for rows that only snapshots keep: those of a compaction, or a whole
// state in whose place the log has installed another.
bool Snapshots::memory_is_short(const engine::Engine& pinned) {
  if (env_.options.memory_limit_bytes == 0) return false;
  EngineSlot::Reading now = deps_.slot.read();
  const bool replaced = &*now != &pinned;
  if (!replaced && !now->removal_due()) return false;
  const int64_t used = now->required_bytes() + (replaced ? pinned.resident_bytes() : 0);
  return deps_.gate.held_memory().short_of(env_.options.memory_limit_bytes, used);
}

}  // namespace keelson::store
