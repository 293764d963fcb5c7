// Keeps revisions from being used twice after a failover or a restore has lost writes.
//
// Before an instance uses a server, it compares the server's identity with the ServerRecord. If
// they differ, the instances that were live on the old server are witnesses. Each checks that the
// new server has all that it has read. Unless all confirm that in time, the revision is bumped. An
// instance that finds its own history missing bumps it at once. See decision 0020.
//
// This class reads the facts, and writes what bump_rule.h decides. It is in one of four states:
//
//   unchecked    No check of the chosen server has finished, or the last one has failed.
//   awaiting     The record names this server, and witnesses are outstanding.
//   verified     The record is settled, and the server may be used.
//   unrecorded   The record must change, but the server takes no writes. Reads go on, and the check
//                is repeated. If a bump is due, nothing may be appended.
//
// Invariants, checked after each successful check():
//
//   H1  Witnesses are awaited only on a server whose record this instance could write.
//   H2  A verified instance has served, and knows of no loss.
//   H3  While a loss is known, nothing may be appended.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/log/bump_rule.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/repeated.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

// The log thread's, or the starting one's.
class HistoryGuard {
 public:
  HistoryGuard(const Environment& env, Progress& progress);

  // What the instance had read before this start.
  void set_saved_position(const Position& position) { past_.saved_position = position; }
  // From now on check() accepts only that server.
  void expect(const Choice& choice);

  struct Instance {
    MemberId member;
    std::optional<Position> position;  // none until it has loaded a state
    bool diverged = false;             // the log is known to differ from its history
  };
  // Returns false while witnesses are outstanding; call it again soon. Otherwise it has set
  // Progress::server(). kConnectionLost: the server must not be used. REQUIRES: no transaction.
  absl::StatusOr<bool> check(Session& session, const Instance& instance);
  // Whether check() has work left that it could not do.
  bool recheck_due(base::MonotonicTime now) const;
  // OK, or why nothing may be appended: a bump is due, and the database takes no writes.
  absl::Status append_error() const;
  // Whether this process has bumped the revision. Thread-safe.
  bool has_bumped() const { return has_bumped_; }

  // Whether the record has other bumps than this instance's state.
  bool has_other_bumps(const ServerRecord& record) const {
    return record.bumped != progress_.bumped();
  }
  // For the record that belongs to a loaded state.
  void on_load(const ServerRecord& record);
  // For a bump in the log, with the counter of its batch.
  void on_bump(int64_t bumped);

 private:
  // The server that was chosen.
  struct Target {
    std::string address;
    int64_t process = 0;  // 0: not known yet
    bool at_home = false;
    bool may_be_outdated = false;  // as in Choice
    // Its ID, if the record has named it since it was first chosen.
    std::optional<std::string> claimed;
  };
  // What this instance has been through, on any server.
  struct Past {
    std::optional<Position> saved_position;
    bool has_served = false;
    bool knows_loss = false;  // which no bump covers yet
  };
  // The server that a check has found at the target.
  struct Found {
    ServerIdentity identity;
    bool trusts_restart = false;  // see is_harmless_restart()

    // Whether no failover or restore lies between the record's server and this one.
    bool continues(const ServerRecord& record) const;
  };
  // The time that this instance has given the witnesses of one takeover.
  class WitnessTimer {
   public:
    base::Duration count(const Takeover& takeover, base::MonotonicTime now);

   private:
    Takeover takeover_;
    base::MonotonicTime last_look_;
    base::Duration counted_{0};
  };

  struct Unchecked {};
  struct Awaiting {
    Found server;
  };
  struct Verified {};
  struct Unrecorded {
    base::MonotonicTime next_check;
    absl::Status append_error;
  };

  struct Plan {
    BumpDecision decision;
    bool changes_record = false;
    bool takes_over = false;
  };
  struct Update {
    Plan plan;
    absl::Status written;  // OK, or kNoWrites if the plan could not be carried out
  };

  // Reading.
  absl::StatusOr<ServerIdentity> identify_target(Session& session);
  absl::StatusOr<ServerRecord> read_own_record(Session& session) const;
  absl::StatusOr<bool> is_harmless_restart(Session& session, const ServerIdentity& server,
                                           const ServerRecord& stored,
                                           const Instance& instance) const;
  absl::StatusOr<bool> has_lost_history(Session& session, const ServerRecord& record,
                                        const Instance& instance) const;
  std::optional<int64_t> epoch_to_take(const Found& server, const ServerRecord& stored) const;
  bool is_sure_to_change(const Found& server, const ServerRecord& stored) const;
  absl::StatusOr<Plan> plan(Session& session, const Found& server, const ServerRecord& stored,
                            const Instance& instance);

  // Writing.
  absl::StatusOr<Update> update_record(Session& session, const Found& server,
                                       const ServerRecord& stored, const Instance& instance);
  absl::Status change_record(Session& session, const Found& server, const Instance& instance,
                             Plan& planned);
  static absl::Status carry_out(Session& session, const Plan& plan);
  absl::Status update_identity(Session& session, const Found& server,
                               const ServerRecord& record) const;
  void report(const Plan& plan);

  // Transitions.
  absl::Status finish_check(Session& session, const Found& server, const Update& update);
  void enter_verified(const ServerRecord& record);
  void enter_unrecorded(const Update& update);
  void check_invariants() const;

  const Environment& env_;
  Progress& progress_;
  base::Counter& bumps_;
  std::atomic<bool> has_bumped_{false};
  base::Gauge& last_bump_seconds_;
  Repeated warnings_;

  std::variant<Unchecked, Awaiting, Verified, Unrecorded> state_;
  Target target_;
  Past past_;
  WitnessTimer witness_timer_;
};

}  // namespace keelson::sql
