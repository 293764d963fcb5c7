#include "backends/state/store/apply/log_listener.h"

#include <optional>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/state/engine/command_codec.h"
#include "backends/state/engine/extensions.h"
#include "backends/state/store/snapshot/key_release.h"
#include "backends/state/store/snapshot/pinned_state.h"

namespace keelson::store {

Work StoreListener::make_work(const backends::LogEntry& entry, PendingTable::Taker& taker) const {
  Work work;
  work.index = entry.index;
  work.term = entry.term;
  if (std::optional<Pending> own = taker.take(entry.proposal)) {
    work.pending = std::move(*own);
    return work;
  }
  switch (entry.kind) {
    case backends::EntryKind::kEmpty:
      work.kind = Work::Kind::kEmpty;
      break;
    case backends::EntryKind::kMembership:
      KEELSON_CHECK(entry.membership != nullptr, "a membership entry carries its change");
      work.pending.command.body = *entry.membership;
      break;
    case backends::EntryKind::kCommand:
      if (engine::decode_command(entry.data, work.pending.command, entry.owner) &&
          (deps_.member.leaderless() || !engine::is_extension(work.pending.command))) {
        break;
      }
      // Skipping the entry would make this member differ from the others.
      work.kind = Work::Kind::kHalt;
      work.error =
          absl::FailedPreconditionError("log entry " + std::to_string(entry.index.value()) +
                                        " contains " + engine::kUnknownCommand);
      break;
  }
  return work;
}

void StoreListener::on_committed(std::span<const backends::LogEntry> entries) {
  deps_.proposals.on_log_progress();
  {
    PendingTable::Taker taker = deps_.proposals.taker();
    for (const backends::LogEntry& entry : entries) {
      KEELSON_CHECK(entry.index.value() == entries.front().index.value() + batch_.size(),
                    "the log delivers consecutive entries");
      batch_.push_back(make_work(entry, taker));
    }
  }
  if (!entries.empty() && !private_install_) delivered_ = entries.back().index;
  if (private_install_) [[unlikely]]
    replay_privately();
  // A shared database holds locks during this call, and its commits take far longer than a wake-up.
  if (deps_.member.leaderless() || !deps_.loop.apply_here(batch_)) deps_.loop.enqueue(batch_);
}

// Readers and watchers have seen these entries, so they must not see the state before them.
void StoreListener::replay_privately() {
  engine::Engine& engine = *private_install_->engine;
  auto next = batch_.begin();
  for (; next != batch_.end() && next->index <= delivered_; ++next) {
    engine.apply(next->pending.command, next->index, next->term, env_.clock.now(),
                 engine::Evicted::kOmit);
  }
  batch_.erase(batch_.begin(), next);
  engine.publish();
  engine.cache_slice();
  if (engine.halted().ok() && engine.applied_index() < delivered_) return;
  if (!batch_.empty()) delivered_ = batch_.back().index;
  Work work = *std::exchange(private_install_, std::nullopt);
  work.error = engine.halted();
  finish_install(std::move(work));
}

void StoreListener::on_leadership(const backends::Leadership& leadership) {
  if (deps_.log_state.set_leadership(leadership)) env_.metrics.leader_changes.add();
  Work work;
  work.kind = Work::Kind::kLeadership;
  work.leadership = leadership;
  enqueue(std::move(work));
}

void StoreListener::release_old_state() {
  std::shared_ptr<engine::Engine> old = newest_.lock();
  if (released_ || old == nullptr || !should_release_keys(env_.options, *old)) return;
  KEELSON_LOG(env_.logger, kInfo,
              "freeing the current state to load a snapshot; reads wait until it is loaded",
              {"resident-bytes", old->resident_bytes()});
  released_ = true;
  deps_.log_state.announce_install();  // from here on, read barriers wait for the new state
  Work work;
  work.kind = Work::Kind::kReleaseKeys;
  enqueue(std::move(work));
  free_when_unused(env_, deps_.member, std::move(old));
}

void StoreListener::on_install(backends::CheckpointReader& source, bool went_back) {
  private_install_.reset();
  release_old_state();
  Work work;
  work.kind = Work::Kind::kInstall;
  work.went_back = went_back;
  work.engine = deps_.make_engine();
  work.error = work.engine->restore(source, env_.clock.now(), env_.options.memory_refuse_bytes);
  // After a failed read the state is incomplete, so an error of restore() means nothing.
  if (const absl::Status read = source.verify(); !read.ok()) {
    KEELSON_LOG(env_.logger, kWarn, "cannot read the saved state",
                {"error", base::error_text(read)});
    return;
  }
  if (work.error.ok() && !went_back && source.index() < delivered_) {
    private_install_ = std::move(work);
    return;
  }
  delivered_ = source.index();
  finish_install(std::move(work));
}

void StoreListener::finish_install(Work work) {
  if (!work.error.ok()) {
    KEELSON_LOG(env_.logger, kError, "cannot restore the saved state",
                {"error", base::error_text(work.error)});
    work.kind = Work::Kind::kHalt;
  }
  deps_.proposals.on_log_progress();
  newest_ = work.engine;
  if (!std::exchange(released_, false)) deps_.log_state.announce_install();
  enqueue(std::move(work));
}

std::unique_ptr<backends::CheckpointSource> StoreListener::checkpoint() {
  if (installing() || (deps_.loop.running() && deps_.gate.removal_has_priority())) return nullptr;
  return pin_state(deps_.slot.share(), deps_.gate);
}

std::unique_ptr<backends::CheckpointSource> StoreListener::unpinned_checkpoint() {
  return installing() ? nullptr : unpinned_state(deps_.slot.share());
}

void StoreListener::enqueue(Work work) {
  std::vector<Work> one;
  one.push_back(std::move(work));
  deps_.loop.enqueue(one);
}

}  // namespace keelson::store
