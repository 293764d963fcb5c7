// Gathers the facts for handover_rule.h, and does what that decides.
#pragma once

#include <map>
#include <optional>

#include "backends/native/entries/log_members.h"
#include "backends/native/entries/wal_queue.h"
#include "backends/native/replication/handover_rule.h"
#include "raft/node/node.h"

namespace keelson::native {

// `inbox` outlives the network. The others are valid while the node's tasks run.
struct HandoverParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  const LogMembers& members;
  const WalQueue& queue;
  node::Node& node;
  node::Network& network;
  node::Inbox& inbox;  // for the peers' answers
};

// Log thread only.
class Handover {
 public:
  explicit Handover(const HandoverParts& parts);

  // Whether the node has ticked since the last step(), or will before its next tasks.
  bool due() const;
  // Call it from a task of the node.
  void step();
  // Including this member. As of the last step().
  size_t connected_voters() const { return connected_voters_; }
  const HandoverRule& rule() const { return rule_; }

 private:
  // This leader's requests to one voter. One is in flight at a time.
  struct TrialRequest {
    std::optional<base::MonotonicTime> in_flight_since;
    base::MonotonicTime next;                 // none is sent before
    TrialResult result = TrialResult::kNone;  // that the rule has not seen yet
  };

  bool is_connected(MemberId voter) const;
  size_t count_connected_voters() const;
  LeaderFacts take_facts();
  void carry_out(const HandoverDecision& decision);
  void report(const HandoverDecision& decision) const;
  void ask_for_trials();
  void on_trial(MemberId voter, Term term, const absl::Status& outcome);
  void survey_links();
  void on_survey(size_t own_count, const node::Network::DiskReports& reports);

  const HandoverParts parts_;
  HandoverRule rule_;
  std::optional<base::MonotonicTime> next_tick_;
  std::map<MemberId, TrialRequest> trials_;

  size_t connected_voters_ = 0;
  bool survey_in_flight_ = false;
  base::MonotonicTime next_survey_;
  MemberId better_connected_;  // by the last survey
};

}  // namespace keelson::native
