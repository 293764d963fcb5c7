// The store's part in access control: decides whether clients must authenticate, signs the server's
// own proposals, and carries out --force-disable-auth.
//
// That flag proposes AuthDisable, an entry that stops release 90ca7ac. So each member with the flag
// first announces it in the log, by an entry that changes nothing in any release or in etcd, and
// AuthDisable follows once all members have done so recently. The flag names an auth revision and
// AuthDisable increments it, so the flag has no effect after auth was enabled again.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "backends/engine/engine.h"
#include "backends/store/apply/turn.h"
#include "backends/store/common.h"
#include "backends/store/write/propose.h"

namespace keelson::store {

class AuthGuard {
 public:
  AuthGuard(Common& common, Propose propose);

  // Proposes as root while auth is enabled, as etcd does when it revokes an expired lease: that is
  // the only proposal of the server which is checked at apply. The result is thread-safe.
  ProposeAsLeader as_root(ProposeAsLeader propose);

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
  void on_change(const engine::AuthStatus& status) KEELSON_WITH_TURN;
  void log_state() KEELSON_WITH_TURN;
  bool disabling() const KEELSON_WITH_TURN;
  std::vector<std::string> missing_members(base::MonotonicTime now) KEELSON_WITH_TURN;

  Common& common_;
  const Propose propose_;
  std::atomic<uint64_t> enabled_revision_{0};  // 0 while auth is disabled
  // An announcement of this process was applied, so those that follow are not from an old run.
  std::atomic<bool> announced_{false};
  engine::AuthStatus status_ KEELSON_OF_TURN;
  bool log_due_ KEELSON_OF_TURN = false;
  std::map<MemberId, base::MonotonicTime> last_announcement_ KEELSON_OF_TURN;
  std::vector<std::string> logged_missing_ KEELSON_OF_TURN;
  base::MonotonicTime next_proposal_ KEELSON_OF_TURN;
};

}  // namespace keelson::store
