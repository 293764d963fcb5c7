// This process as a member: its IDs, its kind of log, and whether it has stopped.
#pragma once

#include <atomic>
#include <vector>

#include "api/base/check.h"
#include "api/base/ids.h"
#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"

namespace keelson::store {

// Thread-safe. ReplicatedStore alone changes it. Checked: the log is of one kind, and the IDs are
// set once.
class LocalMember {
 public:
  explicit LocalMember(backends::Log& log) : database_(log.shared_database()) {
    KEELSON_CHECK(database_ == nullptr || log.raft_membership() == nullptr, "a log is of one kind");
  }

  // Both are 0 until the log has recovered.
  ClusterId cluster_id() const { return cluster_id_; }
  MemberId id() const { return id_; }
  bool stopped() const { return stopped_; }
  // The log is in a shared database, so there are no elections. Each connected instance has a
  // leader's duties, and its LogState names it as the leader.
  bool leaderless() const { return database_ != nullptr; }
  // The members of `state`, or the live instances of a shared database.
  std::vector<model::Member> members(const engine::Engine& state) const {
    return leaderless() ? database_->live_members() : state.members();
  }

  void set_identity(const backends::Identity& identity) {
    KEELSON_CHECK(id() == MemberId() && identity.member != MemberId(), "a member gets one ID");
    cluster_id_ = identity.cluster;
    id_ = identity.member;
  }
  bool stop() { return !stopped_.exchange(true); }  // false if it had stopped already

 private:
  backends::SharedDatabase* const database_;
  std::atomic<ClusterId> cluster_id_{};
  std::atomic<MemberId> id_{};
  std::atomic<bool> stopped_{false};
};

}  // namespace keelson::store
