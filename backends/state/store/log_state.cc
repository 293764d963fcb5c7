#include "backends/state/store/log_state.h"

#include <utility>

#include "api/base/check.h"

namespace keelson::store {

LeaderState LogState::leader() const {
  const base::Lock lock(mutex_);
  return leader_;
}

bool LogState::set_leadership(const backends::Leadership& leadership) {
  KEELSON_CHECK(!leadership.is_leader || leadership.leader != MemberId(), "a leader has an ID");
  const base::Lock lock(mutex_);
  const MemberId previous = leader_.leader;
  leader_ = {leadership, leader_.reports + 1, leader_.reports_applied, leader_.lost};
  return leader_.has_leader() && leader_.leader != previous;
}

void LogState::mark_leadership_applied() {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(!leader_.settled(), "a leadership is reported before it is applied");
  ++leader_.reports_applied;
}

void LogState::publish_install() {
  KEELSON_CHECK(installs().pending(), "an installation is announced before it is published");
  ++installs_;
}

bool LogState::check_leader(base::MonotonicTime now) {
  const base::Lock lock(mutex_);
  if (leader_.has_leader()) {
    absent_since_.reset();
  } else if (!absent_since_) {
    absent_since_ = now;
  }
  const bool lost = absent_since_ && now - *absent_since_ >= lost_after_;
  return std::exchange(leader_.lost, lost) != lost;
}

}  // namespace keelson::store
