// Refuses --force-new-cluster while the cluster that it is meant to recover still runs, as when the
// flag was left in a unit. The member would serve its older data, and tell the others that they
// were removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/runtime.h"
#include "backends/contract/log.h"
#include "backends/contract/roster.h"
#include "shim/cluster/options.h"

namespace keelson::cluster {

// What the members in the data directory's membership say. Voters are counted without this member.
struct ForceEvidence {
  size_t quorum = 1;           // of the recorded voters
  size_t running_voters = 0;   // respond as members of this cluster
  size_t starting_voters = 0;  // are still loading their data
  bool original_runs = false;  // another process responds as this member, so this is a copy
  // A peer has completed a linearizable read. So it has a quorum, whatever its members now are.
  bool peers_serve = false;
  // The last start had the flag too, and the other members have not yet had time to boot.
  bool peers_may_boot = false;
  bool dialled = false;  // the peers connect to this process
  Revision own_revision = 0;
  // The highest of the running peers. Empty if none has reported one.
  std::optional<Revision> peer_revision = std::nullopt;

  bool quorum_runs() const { return peers_serve || running_voters >= quorum; }
};

enum class ForceVerdict : uint8_t {
  kAllow,
  kAskAgain,          // there may be a quorum, whose revision is not known yet
  kRefuseBehind,      // this member would serve older data
  kRefuseEndsOthers,  // it has the same data, but would end a cluster that may write at any moment
};

// Pure.
ForceVerdict judge_force(const ForceEvidence& evidence);

struct ForceRequest {
  backends::Identity self;
  const backends::Roster& roster;  // as the data directory has it
  Revision revision = 0;           // of the committed entries
  absl::FunctionRef<bool()> is_dialled;
};

// FailedPrecondition, with the flag that overrides it, if judge_force() refuses. Blocks while it
// asks: for some seconds if a machine is silent, and a minute if the last start had the flag too.
// For the main thread.
absl::Status check_force(const Options& options, const base::Runtime& runtime,
                         const ForceRequest& request);

}  // namespace keelson::cluster
