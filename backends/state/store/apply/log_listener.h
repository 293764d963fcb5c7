// Turns the log's callbacks into Work for the ApplyLoop, in the log's order.
//
// For an entry that this process proposed, it takes the command and the client's callback out of
// Proposals. It decodes all other entries. It loads a checkpoint into a new engine on the log's
// thread, so that the apply thread only has to exchange the two.
//
// It runs on the log's threads, as backends::LogListener specifies. Checked: the entries of a batch
// are consecutive.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "backends/contract/log.h"
#include "backends/state/store/apply/apply_loop.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/compaction/removal_gate.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/write/proposals.h"

namespace keelson::store {

class StoreListener final : public backends::LogListener {
 public:
  struct Dependencies {
    const LocalMember& member;
    LogState& log_state;
    const EngineSlot& slot;
    Proposals& proposals;
    RemovalGate& gate;
    ApplyLoop& loop;
    std::function<std::shared_ptr<engine::Engine>()> make_engine;
  };
  StoreListener(const Environment& env, const Dependencies& deps)
      : env_(env), deps_(deps), newest_(deps.slot.share()) {}

  void on_committed(std::span<const backends::LogEntry> entries) override;
  void on_failed(std::span<const backends::ProposalId> proposals,
                 backends::AppendFailure why) override {
    deps_.proposals.fail(proposals, why);
  }
  void on_leadership(const backends::Leadership& leadership) override;
  bool is_awaited(backends::ProposalId proposal) override {
    return deps_.proposals.is_awaited(proposal);
  }
  void on_install(backends::CheckpointReader& source, bool went_back) override;
  absl::Status refusal() override { return deps_.loop.recovery_error(); }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override;
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() override;
  void on_values_stored() override { deps_.loop.wake(); }

 private:
  Work make_work(const backends::LogEntry& entry, PendingTable::Taker& taker) const;
  void release_old_state();
  void replay_privately();
  void finish_install(Work work);
  void enqueue(Work work);
  bool installing() const { return deps_.loop.running() && deps_.log_state.installs().pending(); }

  const Environment env_;
  const Dependencies deps_;
  std::vector<Work> batch_;               // empty between calls; kept for its capacity
  std::weak_ptr<engine::Engine> newest_;  // the last state installed, which may still be queued
  bool released_ = false;                 // its keys were released, and no load has succeeded since
  Index delivered_;                       // the last entry that the store has got
  std::optional<Work> private_install_;   // of an older state, until it has reached delivered_
};

}  // namespace keelson::store
