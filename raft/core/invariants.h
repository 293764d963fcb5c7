// Raft's invariants. A violation is a bug in this code: the network, another member or a disk that
// honors fsync cannot cause one. Numbers in parentheses are sections of the Raft thesis.
//
// Checked on each member after every output, also in the server:
//
//   I1   before <= applied <= commit <= last and saved <= last, as log indexes.
//   I2   A leader knows itself as the leader and a candidate knows no leader. Both have voted for
//        themselves.
//   I3   A leader tracks the progress of every other member: match < next, and match <= last.
//
// Checked by scanning the log of each member, in tests (tests/support/raft_log_rules.h):
//
//   I4   Terms never decrease along the log, and none exceeds the current term (3.5).
//   I5   At most one configuration change is not known to be committed, because two could create
//        disjoint quorums (4.1). A later change therefore proves that the earlier one committed.
//
// Checked across members, which only a simulation can do (tests/support/raft_witness.h):
//
//   I6   While a member runs, its term and commit index never decrease, it votes once per term,
//        and as leader it never truncates its log (3.3, 3.5).
//   I7   Election Safety: a term has at most one leader (3.2).
//   I8   Log Matching: two logs that agree on an entry's index and term are identical up to and
//        including that entry (3.5).
//   I9   Leader Completeness: a new leader has every committed entry (3.6.1).
//   I10  State Machine Safety: a committed entry never changes, and every member applies that
//        entry at its index (3.7).
//   I11  A leader advances the commit index only to an entry of its own term (3.6.2).
//   I12  Committed entries are durable on a quorum.
//   I13  A vote or an append is durable before it is acknowledged (3.8).
//   I14  The active configuration is the one defined by the applied entries (4.1).
//   I15  A read sees every entry that any member had applied before the read was requested (6.4).
//   I16  A follower commits only entries that it has matched with the leader's log; later ones may
//        never have been committed (3.5).
//   I17  A configuration change is applied only after a commit index that covers it is durable. A
//        member that lost the change in a crash would wait for voters that no longer exist.
#pragma once

#include "raft/core/raft.h"

namespace keelson::core {

// Checks I1 to I3 in O(members). Returns a description of the violated invariant, or null.
const char* violated_invariant(const Raft& raft);

}  // namespace keelson::core
