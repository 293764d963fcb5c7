// This instance's row in the table `instances`, and its view of the other live instances.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/model/cluster.h"
#include "backends/sql/crypt/encryption.h"
#include "backends/sql/crypt/reencryption.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/poll_interval.h"

namespace keelson::sql {

// Thread-safe, except that one thread at a time calls heartbeat().
class InstanceRegistry {
 public:
  InstanceRegistry(const Environment& env, Encryption& encryption, Reencryption& reencryption)
      : env_(env),
        encryption_(encryption),
        reencryption_(reencryption),
        last_heartbeat_(env.clock.now()) {}

  // The first join() takes this ID, unless a live instance has it; then it takes the instance ID.
  void set_preferred_member(MemberId member) { member_ = static_cast<int64_t>(member.value()); }
  MemberId member() const { return MemberId(static_cast<uint64_t>(member_.load())); }

  // Writes the row, so that the log is not truncated after the checkpoint. With kNoWrites the
  // instance has joined all the same, and a later heartbeat writes the row.
  absl::Status join(Session& session);
  bool has_joined() const { return joined_; }
  // `seq` is the last batch that this instance has read. kConnectionLost, and nothing is written,
  // unless `session` leads to the server with that ServerIdentity::process.
  absl::Status heartbeat(Session& session, int64_t seq, int64_t process);

  // Another instance has announced itself. It may not be among the members yet.
  void on_announcement() { ++announcements_; }
  bool has_unseen_announcement() const { return announcements_ != seen_announcements_; }
  // Whether other instances may be live.
  bool shared() const { return live_count_ > 1 || has_unseen_announcement(); }
  // Another instance has joined, or appended a batch.
  void note_peer_activity();
  Peers peers(base::MonotonicTime now) const;
  // Ascending by ID, with this instance.
  std::vector<model::Member> members() const;
  // The last batch that all live instances have read.
  int64_t lowest_seq() const { return lowest_seq_; }

 private:
  absl::Status register_self(Session& session);
  absl::Status refresh(Session& session);
  void allow_for_outage(base::MonotonicTime now);

  const Environment& env_;
  Encryption& encryption_;
  Reencryption& reencryption_;
  base::MonotonicTime last_heartbeat_, grace_until_, next_removal_;  // of heartbeat()
  std::atomic<int64_t> member_{0}, lowest_seq_{0};
  std::atomic<bool> joined_{false};
  std::atomic<size_t> live_count_{1};
  std::atomic<uint64_t> announcements_{0}, seen_announcements_{0};
  mutable base::Mutex mutex_;
  std::vector<model::Member> members_ ABSL_GUARDED_BY(mutex_);
  std::optional<base::MonotonicTime> last_peer_activity_ ABSL_GUARDED_BY(mutex_);
  std::string key_statuses_ ABSL_GUARDED_BY(mutex_);  // of all live instances
};

}  // namespace keelson::sql
