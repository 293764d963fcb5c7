// Replaces a damaged or missing database file with a peer's state, before Raft starts. Unlike a
// running member (repair.h), this one may not know its membership, so it cannot vote meanwhile.
//
// The term, the vote and every entry that may be committed stay. A state beyond the WAL's end, or
// from another history than its end, continues the WAL as a snapshot from the leader would.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "backends/contract/roster.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/startup/directory.h"
#include "backends/native/startup/member_id.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// Used by the starting thread. The arguments outlive it.
class StartupRepair {
 public:
  // `held` are the locked segments. They are locked again if the WAL has to change.
  StartupRepair(const NativeOptions& options, const NativeParts& parts, Directory& directory,
                std::vector<wal::HeldSegment>& held)
      : options_(options), parts_(parts), directory_(directory), held_(held) {}

  // Checks that the WAL is intact. NotFound: there is no peer to ask. `roster` is that of the
  // database file, if that much can be read, and `saved` an entry that the WAL once had.
  absl::Status prepare(const std::optional<backends::Roster>& roster, Index saved);
  const Metadata& metadata() const { return metadata_; }  // REQUIRES: prepare()
  // Blocks until the file is replaced or the attempts are used up. REQUIRES: prepare().
  absl::Status run(StateFetch& fetch, node::Network& network);

 private:
  Index before_first_entry() const;
  bool pass_time(base::Duration time) const;
  StateFetch::Phase wait_while_busy(StateFetch& fetch) const;
  StateFetch::Phase attempt(StateFetch& fetch, node::Network& network) const;
  absl::Status discard();
  absl::Status continue_wal_after(const core::Snapshot& snapshot);

  const NativeOptions& options_;
  const NativeParts& parts_;
  Directory& directory_;
  std::vector<wal::HeldSegment>& held_;
  wal::Recovered log_;
  Metadata metadata_;
  std::vector<PeerUrls> peers_;
};

}  // namespace keelson::native
