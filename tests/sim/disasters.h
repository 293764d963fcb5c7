// An operator's bad days, each as the only trouble of a three-member cluster, so that more can be
// demanded than under arbitrary faults. Each call makes a story for one run.
#pragma once

#include "tests/sim/life.h"

namespace keelson::sim {

// One disk at a time is full. The other members stay available.
Story full_disk_story();
// A member loses its directory while it and the leader hold the only copies of some writes, and
// restarts with its old flags. It is refused and replaced.
Story wiped_member_story();
// A follower's sync fails while it and the leader are the quorum, and then the leader is cut off.
Story failed_sync_story();
// A follower restarts on an old copy of its directory. It exits and is replaced.
Story stale_directory_story();
// While a member is unreachable, an operator asks for changes that would cost the quorum.
Story risky_reconfiguration_story();
// One disk at a time stalls for long. The cluster keeps committing.
Story stalled_disk_story();
// All disks stall, or one is slow. There is no election.
Story shared_stall_story();
// A follower's proposals arrive late, or it misses their commit, while the leader changes.
Story lost_proposal_story();
// Arbitrary faults, on members with so little memory that entries and requests wait for it.
Story scarce_memory_story();

// One of the above, except failed_sync_story(), for a third of the seeds, otherwise arbitrary
// faults, some with auth or scarce memory.
Story story_of(uint64_t seed);

}  // namespace keelson::sim
