// The store's part in access control: decides whether clients must authenticate, signs the server's
// own proposals, and carries out --force-disable-auth.
//
// That flag is armed only if its value matches when the member has caught up at start. Otherwise
// the value goes into the replicated state, and never matches again
// (backends/contract/formats/auth_rows.h).
//
// An armed flag proposes AuthDisable, an entry that stops release 90ca7ac. So each member first
// announces it in the log, by an entry that changes nothing in any release or in etcd, and
// AuthDisable follows once all members have done so recently.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class AuthGuard {
 public:
  AuthGuard(Common& common, Propose propose);

  // Proposes as root while auth is enabled, as etcd does when it revokes an expired lease: that is
  // the only proposal of the server which is checked at apply. The result is thread-safe.
  ProposeAsLeader as_root(ProposeAsLeader propose);

  // The callback for a write that failed with kAuthOldRevision although it had a simple token: it
  // proposes the write again if the token has survived the auth change. Thread-safe.
  base::Done<model::Reply> retry_with_token(model::Command command, base::Done<model::Reply> done);

  // Arms or ignores --force-disable-auth. Call it once the member has caught up at start, and again
  // until it returns true: clients may then be served.
  bool on_caught_up() KEELSON_WITH_TURN;
  // Sets Common::auth_required. Call it before readers can see the state that `status` describes.
  void update(const engine::AuthStatus& status) KEELSON_WITH_TURN {
    if (status != status_) [[unlikely]]
      on_change(status);
  }
  // Call it for each applied command that names a user.
  void on_applied(const model::Command& command, base::MonotonicTime now) KEELSON_WITH_TURN;
  // Logs a change of the state, and proposes what is due. Call it at least once a second.
  void tick() KEELSON_WITH_TURN;

 private:
  enum class Flag { kUndecided, kArmed, kIgnored };

  void on_change(const engine::AuthStatus& status) KEELSON_WITH_TURN;
  void log_state() KEELSON_WITH_TURN;
  void log_ignored() KEELSON_WITH_TURN;
  bool disabling() const KEELSON_WITH_TURN { return flag_ == Flag::kArmed; }
  bool matches(uint64_t value) const KEELSON_WITH_TURN;
  bool must_record_value() const KEELSON_WITH_TURN;
  model::Command next_disabling_step(base::MonotonicTime now) KEELSON_WITH_TURN;
  std::vector<std::string> missing_members(base::MonotonicTime now) KEELSON_WITH_TURN;

  Common& common_;
  const Propose propose_;
  std::atomic<uint64_t> enabled_revision_{0};  // 0 while auth is disabled
  // An announcement of this process was applied, so those that follow are not from an old run.
  std::atomic<bool> announced_{false};
  std::atomic<bool> has_outcome_{false};  // of any proposal for the flag
  Flag flag_ KEELSON_OF_TURN = Flag::kUndecided;
  uint64_t record_again_ KEELSON_OF_TURN = 0;  // an ignored value that another member announces
  engine::AuthStatus status_ KEELSON_OF_TURN;
  bool log_due_ KEELSON_OF_TURN = false;
  std::map<MemberId, base::MonotonicTime> last_announcement_ KEELSON_OF_TURN;
  std::vector<std::string> logged_missing_ KEELSON_OF_TURN;
  base::MonotonicTime next_proposal_ KEELSON_OF_TURN;
};

}  // namespace keelson::store
