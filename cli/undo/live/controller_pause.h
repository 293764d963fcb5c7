// Pauses kube-controller-manager by holding its leader Lease, which it writes into the store. The
// leader then fails to renew it and exits, so the next one starts with fresh caches. If this
// process dies, the Lease expires. See docs/decisions/0025-undo.md.
#pragma once

#include <optional>
#include <string>

#include "api/base/random.h"
#include "cli/undo/live/pause_rule.h"
#include "cli/undo/live/server.h"
#include "cli/undo/live/step_writer.h"

namespace keelson::undo {

// The calls block. One thread.
class ControllerPause {
 public:
  // `server` and `values` must outlive it. `root` is from kubernetes::storage_root().
  ControllerPause(Server& server, const ValueReader& values, const std::string& root,
                  base::Random& random);

  // Writes nothing. Takes some seconds if another undo has the Lease.
  absl::StatusOr<PauseEvidence> gather_evidence();

  // Takes the Lease, and returns how long its last holder may go on acting.
  // REQUIRES: judge_pause() has accepted the evidence.
  absl::StatusOr<base::Duration> take();

  // The following REQUIRE: take() succeeded. They fail with Aborted if another has the Lease.
  // Sleeps, and renews the Lease meanwhile.
  absl::Status hold_for(base::Duration time);
  // Call it at least every few seconds. It is cheap while no renewal is due.
  absl::Status renew_if_due();
  base::MonotonicTime next_renewal() const { return next_renewal_; }
  // Holds until the next renewal, unless another has taken the Lease.
  Fence fence() const { return {key_, held_.mod}; }
  absl::Status release();

  // Whether a controller manager holds the Lease.
  absl::StatusOr<bool> have_resumed();

 private:
  struct StoredLease {
    Revision mod = 0;  // 0: there is none
    std::string value, plaintext;
    std::optional<kubernetes::LeaderRecord> record;
  };

  absl::StatusOr<StoredLease> read();
  // Returns whether the Lease was still `old`, and has this holder now.
  absl::StatusOr<bool> write(const StoredLease& old, const std::string& holder);
  absl::Status rewrite_own(const std::string& holder);
  // After a write, reads the Lease into `held_`. Aborted if it has expired since, and is taken.
  absl::Status read_own();
  absl::Time now() const;

  Server& server_;
  const ValueReader& values_;
  const std::string root_, key_, identity_;
  Revision judged_mod_ = 0;  // of the Lease in the last evidence
  StoredLease held_;
  base::MonotonicTime next_renewal_;
};

}  // namespace keelson::undo
