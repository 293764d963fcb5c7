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

Work LogEar::make_work(const backends::LogEntry& entry, PendingTable::Taker& taker) {
  Work work;
  work.index = entry.index;
  work.term = entry.term;
  if (entry.proposal != 0) {
    if (std::optional<Pending> mine = taker.take(entry.proposal)) {
      work.pending = std::move(*mine);
      return work;
    }
  }
  switch (entry.kind) {
    case backends::EntryKind::kEmpty:
      work.kind = Work::Kind::kEmpty;
      break;
    case backends::EntryKind::kMembership:
      KEELSON_CHECK(entry.membership != nullptr, "a membership entry carries its change");
      work.pending.command.body = *entry.membership;
      break;
    case backends::EntryKind::kCommand: {
      // An entry that nobody here can decode would make this member differ from the others.
      if (engine::decode_command(entry.data, work.pending.command) &&
          (common_.leaderless || !engine::is_extension(work.pending.command))) {
        break;
      }
      work.kind = Work::Kind::kHalt;
      work.error =
          std::make_unique<absl::Status>(absl::StatusCode::kFailedPrecondition,
                                         "log entry " + std::to_string(entry.index.value()) +
                                             " contains " + engine::kUnknownCommand);
      break;
    }
  }
  return work;
}

void LogEar::on_committed(std::span<const backends::LogEntry> entries) {
  proposals_.heard();
  staged_.clear();
  {
    PendingTable::Taker taker = proposals_.taker();
    for (const backends::LogEntry& entry : entries) staged_.push_back(make_work(entry, taker));
  }
  if (!loop_.apply_here(staged_)) loop_.enqueue(staged_);
}

void LogEar::on_failed(std::span<const backends::ProposalId> proposals,
                       backends::AppendFailure why) {
  proposals_.fail(proposals, why);
}

void LogEar::on_leadership(const backends::Leadership& leadership) {
  if (common_.log_state.set_leadership(leadership)) common_.metrics.leader_changes.add();
  Work work;
  work.kind = Work::Kind::kLeadership;
  work.leadership = leadership;
  enqueue(std::move(work));
}

void LogEar::release_old_state() {
  std::shared_ptr<engine::Engine> old = newest_.lock();
  if (released_ || old == nullptr || !should_release_keys(common_, *old)) return;
  KEELSON_LOG(common_.parts.logger, kInfo,
              "freeing the current state to load a snapshot; reads wait until it is loaded",
              {"resident-bytes", old->resident_bytes()});
  released_ = true;
  common_.log_state.announce_install();  // from here on, read barriers wait for the new state
  Work work;
  work.kind = Work::Kind::kReleaseKeys;
  enqueue(std::move(work));
  free_when_unused(common_, std::move(old));
}

void LogEar::on_install(backends::CheckpointReader& source, bool went_back) {
  release_old_state();
  // Loaded on this thread; the apply thread exchanges the states in the log's order.
  Work work;
  work.kind = Work::Kind::kInstall;
  work.went_back = went_back;
  work.engine = common_.new_engine();
  const absl::Status restored =
      work.engine->restore(source, common_.parts.clock.now(), common_.options.memory_refuse_bytes);
  // Half a state is nobody's: neither is it served, nor does it say anything about what was saved.
  if (const absl::Status read = source.failure(); !read.ok()) {
    KEELSON_LOG(common_.parts.logger, kWarn, "cannot read the saved state",
                {"error", base::error_text(read)});
    return;
  }
  if (!restored.ok()) {
    KEELSON_LOG(common_.parts.logger, kError, "cannot restore the saved state",
                {"error", base::error_text(restored)});
    work.kind = Work::Kind::kHalt;
    work.error = std::make_unique<absl::Status>(restored);
  }
  proposals_.heard();
  newest_ = work.engine;
  if (!std::exchange(released_, false)) common_.log_state.announce_install();
  enqueue(std::move(work));
}

std::unique_ptr<backends::CheckpointSource> LogEar::checkpoint() {
  if (loop_.running()) {
    if (common_.log_state.installs().pending()) return nullptr;
    if (removal_.gate().closed() && common_.slot.read()->removal_due()) return nullptr;
  }
  return pin_state(common_.slot.share(), removal_.gate());
}

std::unique_ptr<backends::CheckpointSource> LogEar::unpinned_checkpoint() {
  if (loop_.running() && common_.log_state.installs().pending()) return nullptr;
  return unpinned_state(common_.slot.share());
}

void LogEar::enqueue(Work work) {
  std::vector<Work> one;
  one.push_back(std::move(work));
  loop_.enqueue(one);
}

}  // namespace keelson::store
