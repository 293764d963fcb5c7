// An application that applies only as far as the test sets `done`, and a storage that never fails.
#pragma once

#include <gtest/gtest.h>

#include <set>
#include <span>
#include <vector>

#include "raft/node/node.h"

namespace keelson::node {

struct SlowApplication final : Application, Storage {
  bool accept_conf_change(const core::Entry&, core::ConfChange&) override { return false; }
  void on_committed(std::span<const Committed> entries) override {
    queued = entries.back().entry->index;
  }
  void on_proposals_failed(const FailedProposals& failed) override {
    refused.insert(refused.end(), failed.refused.begin(), failed.refused.end());
  }
  bool is_awaited(ProposalId proposal) override { return !abandoned.contains(proposal); }
  void on_leadership(MemberId id, Term) override { leader = id; }
  Index applied() override { return done; }
  void on_snapshot_needed(core::Message) override {}
  absl::Status install(const core::Snapshot&, const core::HardState&) override {
    return absl::UnimplementedError("no snapshots");
  }
  void on_fatal_error(const absl::Status& why) override { ADD_FAILURE() << why; }
  Space reserve(size_t, uint64_t bytes) override { return bytes > room ? Space::kNotYet : space; }
  void save(Save save) override { mark = save.mark; }
  std::optional<core::SaveMark> take_saved() override {
    return stalled ? std::nullopt : std::exchange(mark, std::nullopt);
  }
  void wake_when_saved() override {}
  absl::Status failure() const override { return absl::OkStatus(); }

  Space space = Space::kEnough;
  uint64_t room = UINT64_MAX;  // bytes
  bool stalled = false;
  std::optional<core::SaveMark> mark;
  MemberId leader;
  Index queued, done;
  std::set<ProposalId> abandoned;
  std::vector<ProposalId> refused;
};

}  // namespace keelson::node
