// Makes the proposals that a process needs before it is ready, like etcd's publish().
//
// A member publishes its name and client URLs, and the first leader decides the cluster version. On
// a shared database, every instance proposes the settings and the version if they are missing, and
// settings of a higher level if the log needs one. The last entry wins at all instances. A proposal
// that fails is repeated.
#pragma once

#include <atomic>
#include <condition_variable>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/auth_guard.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"

namespace keelson::store {

class MemberPublisher {
 public:
  struct Dependencies {
    const backends::SharedDatabase* database;  // null unless the log has one
    const LocalMember& member;
    const LogState& log_state;
    const EngineSlot& slot;
    AuthGuard& auth;
    Proposer& proposer;
  };
  MemberPublisher(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // Blocks until done() is true for the first time. False if `timeout` passes first or the store
  // stops. Thread-safe.
  bool wait_ready(base::Duration timeout);
  void stop();  // ends that wait. REQUIRES: the member has stopped

  // Proposes the next missing item, if any. Call it in every round.
  void tick() KEELSON_APPLY_LOCKED;
  bool done() const KEELSON_APPLY_LOCKED { return done_; }
  // Checks everything again, because the state may have gone back.
  void restart() KEELSON_APPLY_LOCKED { done_ = false; }

 private:
  enum class Step : uint8_t { kDue, kProposed, kDone };

  void propose_once(std::atomic<Step>& step, model::Command::Body body);
  void propose(std::atomic<Step>& step, model::Command command);
  void publish_version();
  // These two return true once the state has the item.
  bool publish_settings(const engine::Engine& engine);
  bool publish_attributes(const engine::Engine& engine);

  const Environment env_;
  const Dependencies deps_;
  std::atomic<Step> settings_{Step::kDue}, attributes_{Step::kDue}, version_{Step::kDue};
  bool done_ ABSL_GUARDED_BY(apply_lock) = false;
  base::Mutex mutex_;
  std::condition_variable changed_;
  bool ready_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::store
