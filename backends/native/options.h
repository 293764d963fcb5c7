// The settings and runtime dependencies of the native log.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "api/model/cluster.h"
#include "backends/contract/log.h"
#include "backends/contract/roster.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "raft/core/injected_bug.h"
#include "raft/node/network.h"

namespace keelson::native {

inline constexpr uint64_t kDefaultCatchupEntries = 5000;

struct NativeOptions {
  std::string data_dir;
  std::string wal_dir;                 // of the write-ahead log; "": member/wal below data_dir
  std::string name;                    // in the bootstrap configuration change
  std::vector<std::string> peer_urls;  // advertised; with the token they make the member's id
  std::string cluster_token = "etcd-cluster";
  size_t max_learners = 1;
  // The initial cluster, including this member; IDs are ignored. It must be the same on all
  // members. Empty: a single-member cluster.
  std::vector<model::Member> initial_members;
  // The peer URLs of each member in --initial-cluster, whatever the state. Only for a repair.
  std::vector<std::vector<std::string>> listed_peers;
  // Set to join an existing cluster, to which this member has already been added.
  std::optional<backends::Identity> joins;
  // Removes all other members at startup, for disaster recovery.
  bool force_new_cluster = false;
  base::Duration heartbeat = std::chrono::milliseconds(100);
  base::Duration election_timeout = std::chrono::seconds(1);  // the same on all members
  bool pre_vote = true;
  bool initial_tick_advance = false;
  bool unsafe_no_fsync = false;            // appends to the WAL are not synced
  size_t max_wals = 5, max_snapshots = 5;  // files to retain; 0: no limit
  uint64_t snapshot_count = 0;             // see CheckpointSchedule
  // After this much WAL, a checkpoint is saved and recorded there, so that older segments can go.
  uint64_t checkpoint_bytes = uint64_t{64} << 20;
  // Also at the first start, at a stop, and by CheckpointSchedule. Off in tests of WAL replay.
  bool keep_database_current = true;
  // This much of the database file may always be unused. It also scales the steps of
  // reclaiming, and those of a paced checkpoint.
  uint64_t file_slack_bytes = uint64_t{24} << 20;
  uint64_t quota_bytes = 0;  // the database file is kept below it if possible; 0: none
  size_t min_evicted_value_bytes = backends::kMinEvictedValueBytes;
  size_t load_threads = 1;  // that read the database file at a start; 1: the starting thread
  // A member that has lost its database file prefers a peer to replaying more WAL than this.
  uint64_t max_replay_bytes = UINT64_MAX;
  uint64_t segment_bytes = 64'000'000;
  // --snapshot-catchup-entries: applied entries kept in memory for lagging followers, up to
  // `kept_bytes`. A follower that needs older ones gets a snapshot. As in etcd, 0 means 5,000.
  uint64_t kept_entries = kDefaultCatchupEntries;
  uint64_t kept_bytes = uint64_t{48} << 20;
  // WAL retained for a member that got a snapshot: at most this plus twice the snapshot's size.
  uint64_t retained_wal_bytes = uint64_t{4} << 30;
  uint64_t inflight_bytes = uint64_t{64} << 20;  // sent to one member and not yet acknowledged
  uint64_t append_bytes = uint64_t{1} << 20;     // of entries in one message; one may have more
  // Seeds the randomized election timeout, so it should differ between members.
  uint64_t seed = 1;
  // Acknowledges before the sync: loses data, and exists to show that the tests notice.
  bool acknowledge_before_sync = false;
  core::InjectedBug injected_bug = core::InjectedBug::kNone;  // likewise
  // Called on the thread `log` or `wal` after a failed write or sync of the WAL. Empty: the process
  // ends. If it returns, as in tests, nothing is committed or acknowledged any more.
  std::function<void(const std::string&)> fatal;

  uint64_t catchup_entries() const {
    return kept_entries == 0 ? kDefaultCatchupEntries : kept_entries;
  }
};

// Called by start() once the member's identity is known. The network delivers incoming messages to
// the second argument until it is destroyed, which happens before the log is.
using Connect =
    std::function<std::unique_ptr<node::Network>(const backends::Identity&, node::Inbound&)>;

// Called by start() before --force-new-cluster changes anything, with the committed state
// delivered. An error ends the start. May block.
using CheckForce = std::function<absl::Status(const backends::Identity&, const backends::Roster&)>;

struct NativeParts {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Threads& threads;
  base::Logger& logger;
  base::Registry& metrics;
  crypt::KeyManager* key_manager = nullptr;  // null: nothing is encrypted
  Connect connect = nullptr;  // null: there are no other members, nor can any be added
  // Lets time pass while start() waits for a repair; false ends the wait. Null: it sleeps.
  std::function<bool(base::Duration)> pass_time = nullptr;
  CheckForce check_force = nullptr;  // null: the peers are not asked
};

}  // namespace keelson::native
