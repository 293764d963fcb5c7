// Keeps revisions from being used twice after a failover or a restore has lost writes.
//
// Before an instance uses a server, it compares the server's identity with the ServerRecord. If
// they differ, the instances that were live on the old server are witnesses. Each checks that the
// new server has all that it has read. Unless all confirm that in time, the revision is bumped. An
// instance that finds its own history missing bumps it at once. See decision 0020.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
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
  void set_saved_position(const Position& position) { saved_position_ = position; }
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
  bool recheck_due(base::MonotonicTime now) const { return next_check_ && now >= *next_check_; }
  // OK, or why nothing may be appended: a bump is due, and the database takes no writes.
  const absl::Status& append_error() const { return append_error_; }

  // Whether the record has other bumps than this instance's state.
  bool has_other_bumps(const ServerRecord& record) const {
    return record.bumped != progress_.bumped();
  }
  // For the record that belongs to a loaded state.
  void on_load(const ServerRecord& record);
  // For a bump in the log, with the counter of its batch.
  void on_bump(int64_t bumped);

 private:
  // kPostponed: an instance of an older release is live. kUndecided: one may be.
  enum class Bump : uint8_t { kNone, kNow, kUndecided, kPostponed };
  struct WitnessWait {
    Takeover takeover;
    base::MonotonicTime last_look;
    base::Duration counted{0};
  };
  struct Plan {
    ServerRecord record;
    bool changed = false;
    bool only_confirms = false;  // nothing changes but the witnesses of a recorded takeover
    Bump bump = Bump::kNone;
    std::string missing_proof = "";  // the reason for a bump where no loss is known
  };
  struct Update {
    Plan plan;
    absl::Status written;  // OK, or kNoWrites if the plan could not be carried out
  };

  absl::StatusOr<ServerRecord> read_own_record(Session& session) const;
  absl::StatusOr<bool> is_harmless_restart(Session& session, const ServerIdentity& server,
                                           const ServerRecord& stored,
                                           const Instance& instance) const;
  bool is_same_server(const ServerIdentity& server, const ServerRecord& stored) const;
  bool is_sure_to_change(const ServerIdentity& server, const ServerRecord& stored) const;
  absl::StatusOr<Update> update_record(Session& session, const ServerIdentity& server,
                                       const ServerRecord& stored, const Instance& instance);
  absl::Status change_record(Session& session, const ServerIdentity& server,
                             const Instance& instance, Plan& planned);
  absl::Status update_identity(Session& session, const ServerIdentity& server,
                               const ServerRecord& record) const;
  absl::StatusOr<Plan> plan(Session& session, const ServerIdentity& server,
                            const ServerRecord& stored, const Instance& instance);
  absl::StatusOr<bool> has_lost_history(Session& session, const ServerRecord& record,
                                        const Instance& instance) const;
  bool has_waited_for_witnesses(const ServerRecord& record);
  Bump decide_bump(std::vector<InstanceRow> instances, int64_t now);
  std::optional<int64_t> epoch_to_take(const ServerIdentity& server,
                                       const ServerRecord& stored) const;
  absl::Status carry_out(Session& session, Plan& plan);
  void report(const Plan& plan, int64_t amount);
  void warn_if_postponed(const Plan& plan, const absl::Status& written);
  void adopt(const ServerRecord& record);

  const Environment& env_;
  Progress& progress_;
  base::Counter& bumps_;
  base::Gauge& last_bump_seconds_;
  std::optional<Position> saved_position_;
  // Of the chosen server.
  std::string address_;
  int64_t process_ = 0;  // 0: not known yet
  bool at_home_ = false;
  bool may_be_outdated_ = false;  // as in Choice
  bool trusts_restart_ = false;   // see is_harmless_restart()
  // Its ID, if the record has named it since it was first chosen.
  std::optional<std::string> claimed_;
  std::optional<ServerIdentity> awaiting_witnesses_on_;  // if the last check() returned false

  WitnessWait wait_;
  bool has_served_ = false;                // on any server
  std::optional<int64_t> bump_due_since_;  // on the database's clock
  Repeated warnings_;
  bool unhealed_loss_ = false;
  std::optional<base::MonotonicTime> next_check_;
  absl::Status append_error_;
};

}  // namespace keelson::sql
