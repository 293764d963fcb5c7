// The three services that components of the store use without knowing who provides them. All are
// thread-safe and never block. The callback of a proposal or a barrier runs exactly once, on any
// thread, and at the latest when the store stops.
#pragma once

#include <functional>
#include <utility>

#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/requests.h"
#include "api/model/store.h"

namespace keelson::store {

// Appends commands to the log, without the admission checks of clients' writes. See Proposals.
class Proposer {
 public:
  // Responds once the command is applied here, or has failed. With `only_in`, the log refuses the
  // command unless this member leads in that term.
  virtual void propose(model::Command command, base::Done<model::Reply> done,
                       Term only_in = Term()) = 0;

 protected:
  ~Proposer() = default;
};

inline model::Command make_command(model::Command::Body body, const model::Caller& caller = {}) {
  return {nullptr, std::move(body), caller};
}

// See Barriers.
class ReadBarrier {
 public:
  // Completes with kNone once every write that was acknowledged before the call is published here.
  // `done` may run on the log's thread or the apply thread, so it must be short.
  virtual void wait(base::Done<model::Error> done) = 0;

 protected:
  ~ReadBarrier() = default;
};

// Makes the apply thread run another round, even if the log delivers nothing. See ApplyLoop.
using WakeApplier = std::function<void()>;

}  // namespace keelson::store
