// The work that Raft asks its driver to do, like Ready in etcd-io/raft. Value types.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/base/ids.h"
#include "raft/core/log.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace keelson::core {

// The state of the disk once an output is saved. Pass it unchanged to Raft::report_saved().
struct SaveMark {
  Position last;  // the last log entry
  Term term;
  MemberId vote;
  Index commit;              // set only if the output is synced
  uint64_t truncations = 0;  // the number of log truncations so far
};

// The result of Raft::read_index(): the read is linearizable once `index` is applied.
struct ReadState {
  uint64_t id = 0;
  Index index;
};

// The driver handles an output in this order:
//
//   1 If `fatal_error` is set, this member's log is inconsistent with the cluster's. Report the
//     message to the operator and exit without doing the rest.
//   2 Send `messages`, possibly in parallel with the disk write. A kSnapshot has no snapshot yet:
//     attach the local store's state, then call Raft::report_snapshot().
//   3 Replace the store's state with `snapshot`, whose data arrived with its message. Raft emits a
//     snapshot only if it is needed, and only after all delivered entries are applied.
//   4 Append `entries` to the log on disk, replacing any from the same index on, then `state`. If
//     `sync` is set, both must be durable before step 5.
//   5 Send `messages_after_save`, which vouch for the saved state and include vote requests. Call
//     Raft::report_saved(mark), at the latest before Raft gets a response to one of them.
//   6 Apply the committed entries in order. Raft::log() holds them until Raft::compact_log().
//   7 Serve each of `reads` once its index is applied.
//
// Steps 6 and 7 need not wait for steps 3 to 5: committed entries are durable on a quorum. But the
// store's own state must not become durable ahead of Raft::saved_index().
//
// Outputs must be saved in order, but the driver may take the next one before that. An output with
// nothing to save counts as saved once all earlier ones are.
struct Output {
  std::string fatal_error;
  std::vector<Message> messages;
  std::optional<Snapshot> snapshot;
  std::vector<Entry> entries;
  std::optional<HardState> state;  // set if it changed
  bool sync = false;  // also set with nothing new, to test the disk in a trial election
  SaveMark mark;
  std::vector<Message> messages_after_save;
  Index committed_from, committed_to;  // inclusive; empty if from > to
  std::vector<ReadState> reads;

  bool needs_save() const { return snapshot || !entries.empty() || state || sync; }
};

}  // namespace keelson::core
