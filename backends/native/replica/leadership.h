// What a member does about its own leadership: it passes it on when it is asked to or when
// handover_rule.h says so, and warns when its heartbeats are late. Log thread only.
#pragma once

#include <optional>
#include <vector>

#include "api/base/done.h"
#include "api/model/errors.h"
#include "backends/native/replica/peers.h"
#include "backends/native/replication/handover.h"
#include "raft/node/node.h"

namespace keelson::native {

class Leadership {
 public:
  // The references outlive it.
  Leadership(const ReplicaParts& parts, const LogMembers& members, const Peers& peers,
             node::Node& node, node::Inbox& inbox);

  // As in backends::RaftMembership. Call them from a task of the node.
  void move_to(MemberId to, base::Done<model::Error> done);
  void step_down(base::Done<model::Error> done);

  // Adds a task for the handover rule once per tick.
  void add_work(node::Inputs& inputs);
  // Call it after Node::process().
  void after_turn();

  // See RaftStatus.
  size_t connected_voters() const { return handover_ ? handover_->connected_voters() : 0; }

 private:
  MemberId successor() const;
  void finish_step_down(model::Error error);
  void report_late_heartbeat();

  const ReplicaParts& parts_;
  const LogMembers& members_;
  const Peers& peers_;
  node::Node& node_;
  std::optional<Handover> handover_;  // none without a network
  std::vector<base::Done<model::Error>> stepping_down_;
  std::optional<base::MonotonicTime> heartbeat_due_;  // while this member leads others
};

// Logs that `leader` has replaced `before`, in etcd's words, which tools look for. 0 is no leader.
void log_leadership(const ReplicaParts& parts, MemberId before, MemberId leader, Term term);

}  // namespace keelson::native
