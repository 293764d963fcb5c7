// What the log tells the store, made into work for the apply loop in the log's order.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "backends/contract/log.h"
#include "backends/state/store/apply/apply_loop.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/removal.h"
#include "backends/state/store/write/proposals.h"

namespace keelson::store {

// Called as LogListener says.
class LogEar final : public backends::LogListener {
 public:
  LogEar(Common& common, Proposals& proposals, Removal& removal, ApplyLoop& loop)
      : common_(common),
        proposals_(proposals),
        removal_(removal),
        loop_(loop),
        newest_(common.slot.share()) {}

  void on_committed(std::span<const backends::LogEntry> entries) override;
  void on_failed(std::span<const backends::ProposalId> proposals,
                 backends::AppendFailure why) override;
  void on_leadership(const backends::Leadership& leadership) override;
  void on_install(backends::CheckpointReader& source, bool went_back) override;
  absl::Status refusal() override { return loop_.recovery_error(); }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override;
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() override;
  void on_values_stored() override { loop_.wake(); }

 private:
  Work make_work(const backends::LogEntry& entry, PendingTable::Taker& taker);
  void release_old_state();
  void enqueue(Work work);

  Common& common_;
  Proposals& proposals_;
  Removal& removal_;
  ApplyLoop& loop_;
  std::vector<Work> staged_;              // of on_committed()
  std::weak_ptr<engine::Engine> newest_;  // the last state installed, which may still be queued
  bool released_ = false;                 // its keys were released, and no load has succeeded since
};

}  // namespace keelson::store
