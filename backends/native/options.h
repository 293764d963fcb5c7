// What the native log is given: its settings, and the parts of the runtime that it uses.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "api/model/cluster.h"
#include "backends/crypt/keys/key_manager.h"
#include "backends/log.h"
#include "raft/core/mistake.h"
#include "raft/node/network.h"

namespace keelson::native {

struct NativeOptions {
  std::string data_dir;
  std::string wal_dir;                 // of the write-ahead log; "": member/wal below data_dir
  std::string name;                    // in the bootstrap configuration change
  std::vector<std::string> peer_urls;  // advertised; with the token they make the member's id
  std::string cluster_token = "etcd-cluster";
  size_t max_learners = 1;
  // The members of a new cluster, this one among them; their ids are of no account. Empty: it is
  // alone. All of them have to be given the same.
  std::vector<model::Member> founders;
  // Set: this member joins a cluster that is there, in which it has been added already.
  std::optional<backends::Identity> joins;
  // The other members are lost: this one goes on without them, with what it has.
  bool force_new_cluster = false;
  base::Duration heartbeat = std::chrono::milliseconds(100);
  base::Duration election_timeout = std::chrono::seconds(1);  // of all members the same
  // A checkpoint is written when the WAL since the last one exceeds the larger of this and the last
  // file's size.
  uint64_t checkpoint_bytes = uint64_t{64} << 20;
  // Also at the first start, at a stop, and by CheckpointSchedule. Off in tests of WAL replay.
  bool keep_database_current = true;
  uint64_t segment_bytes = 64'000'000;
  // Entries that are kept in memory for members that lag behind; who needs older ones gets a
  // snapshot.
  uint64_t kept_entries = 5000;
  uint64_t kept_bytes = uint64_t{48} << 20;
  // The same while a member receives and loads a snapshot, after which it needs them all.
  uint64_t kept_for_snapshot_bytes = uint64_t{1} << 30;
  uint64_t inflight_bytes = uint64_t{64} << 20;  // sent to one member and not yet acknowledged
  uint64_t append_bytes = uint64_t{1} << 20;     // of entries in one message; one may have more
  // Election timeouts follow from it, so no two members should have the same.
  uint64_t seed = 1;
  // Without threads: whoever has the log moves it by step().
  bool stepped = false;
  // Acknowledges before the sync: loses data, and exists to show that the tests notice.
  bool acknowledge_before_sync = false;
  core::Mistake mistake = core::Mistake::kNone;  // likewise
  // Called on the log thread after a failed write or sync of the WAL. Empty: the process ends. If
  // it returns, as in tests, nothing is committed or acknowledged any more.
  std::function<void(const std::string&)> fatal;
};

// Called by start() once it is known who this member is. What other members say goes to the Inbound
// for as long as the Network is there, which ends before the log does.
using Connect =
    std::function<std::unique_ptr<node::Network>(const backends::Identity&, node::Inbound&)>;

struct NativeParts {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Threads& threads;
  base::Logger& logger;
  base::Registry& metrics;
  crypt::Keeper* keeper = nullptr;  // null: nothing is encrypted
  Connect connect = nullptr;        // null: there are no other members, nor can any be added
};

}  // namespace keelson::native
