// What a process tells the log once, before it counts as ready.
//
// A started member tells its name and client URLs, and the first leader decides the cluster's
// version. Without a leader every process proposes the settings and the version that it finds
// missing, settings of a higher level too when the log needs one; of several the last one holds, at
// all of them.
#pragma once

#include <atomic>
#include <condition_variable>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/model/requests.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/auth/auth_guard.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class Introduction {
 public:
  Introduction(Common& common, AuthGuard& auth, Propose propose);

  // --- thread-safe ---

  bool done() const { return done_.load(std::memory_order_relaxed); }
  // Waits until it is done for the first time. False when `timeout` passes first or the store
  // stops.
  bool wait(base::Duration timeout);
  void stop();  // ends such a wait, once Common::stopped is set

  // --- with the turn ---

  void go_on() KEELSON_WITH_TURN;                         // REQUIRES: not done()
  void begin_anew() KEELSON_WITH_TURN { done_ = false; }  // the state may be one from before it

 private:
  // Each is proposed again when that failed.
  enum class Step : uint8_t { kWaiting, kProposed, kDone };

  void take(std::atomic<Step>& step, model::Command::Body body);
  void propose(std::atomic<Step>& step, model::Command command);
  void version();
  bool settings(engine::Engine& engine);
  bool attributes(engine::Engine& engine);
  void finish();

  Common& common_;
  AuthGuard& auth_;
  const Propose propose_;
  std::atomic<Step> settings_{Step::kWaiting}, attributes_{Step::kWaiting};
  std::atomic<Step> version_{Step::kWaiting};
  std::atomic<bool> done_{false};
  base::Mutex mutex_;
  std::condition_variable wake_;
  bool ready_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::store
