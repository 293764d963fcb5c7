// What a data directory holds when its log starts, be it Keelson's or etcd's: a checkpoint, the
// entries behind it, and what Raft has to remember. Reads it, checks that the parts belong
// together, and hands it out. All of that changes nothing in the directory; settle() does, once it
// is certain that the whole can be served.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "backends/log.h"
#include "backends/native/checkpoint_file.h"
#include "backends/native/directory.h"
#include "backends/native/log_members.h"
#include "backends/native/member_id.h"
#include "backends/native/sealing.h"
#include "raft/core/raft.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// A checkpoint takes the place of the listener's state and of the members. "" or what is wrong.
std::string install(CheckpointFile& checkpoint, const Sealing& sealing,
                    backends::LogListener& listener, LogMembers& members);

// Used by the starting thread. Errors are sentences for the operator; "" is none.
class Recovery {
 public:
  // All outlive it.
  Recovery(const Directory& directory, const NativeParts& parts, const Sealing& sealing)
      : directory_(directory), parts_(parts), sealing_(sealing) {}

  // REQUIRES: the directory is locked.
  std::string read();
  // Whether the member may take part in its cluster with this directory; see old_etcd.h and
  // voter_check.h. Reading the data needs no such check. REQUIRES: read().
  absl::Status check_membership();
  // Nothing in it is sealed, so that no key is needed to hand it out: etcd wrote it.
  bool surely_plain() const;
  const Metadata& metadata() const { return metadata_; }
  const wal::Recovered& log() const { return log_; }
  bool has_checkpoint() const { return checkpoint_ != nullptr; }
  Index checkpoint_index() const { return at_; }
  uint64_t checkpoint_bytes() const { return checkpoint_bytes_; }
  // About what the log has behind the checkpoint.
  uint64_t bytes_behind_checkpoint() const;
  // The log was begun, and no more: entries without a state are what a crash left of a first write.
  bool empty() const { return log_.state == core::HardState() && at_ == Index(); }
  // Set: the database file of an etcd that was killed is ahead of its log, whose end the other
  // members have. The log has to go on behind this record, with log().state.
  const std::optional<wal::SnapshotRecord>& ahead() const { return ahead_; }

  // The checkpoint, then what is committed behind it. A member that is its own quorum has committed
  // all that its disk holds.
  std::string hand_out(backends::LogListener& listener, LogMembers& members);
  // For who cannot ask the other members: what they have acknowledged may lie behind the last
  // commit that the log knows of. REQUIRES: hand_out().
  std::string hand_out_rest(backends::LogListener& listener, LogMembers& members);
  // What Raft goes on from; of the entries those that are not handed out yet, and where there are
  // other members, some before. REQUIRES: hand_out().
  std::string restore(const LogMembers& members, core::Restored& out) const;

  // Ends what a crash has cut short beside the log's own tail. REQUIRES: hand_out().
  std::string settle(Directory& directory);

 private:
  std::string read_parts(const std::string& database);
  std::string find_received();
  std::string open_checkpoint(const std::string& path);
  std::string check_identity();
  std::string check_member(const backends::Roster& roster) const;
  std::string check_history(const backends::Roster& roster);
  void go_on_behind_checkpoint(const backends::Roster& roster);
  std::string replay(Index to, backends::LogListener& listener, LogMembers& members);
  std::string read_some(size_t begin, size_t end, std::vector<core::Entry>& out) const;
  size_t position(Index index) const;  // in log_.entries, of the entry behind `index`

  const Directory& directory_;
  const NativeParts& parts_;
  const Sealing& sealing_;
  Metadata metadata_;
  std::unique_ptr<CheckpointFile> checkpoint_;  // null where there is no database file
  uint64_t checkpoint_bytes_ = 0;
  Index at_;        // the checkpoint's; 0 without one, or of an etcd that has applied nothing yet
  Index received_;  // set: the checkpoint is the file that came from another member
  wal::Recovered log_;
  std::optional<wal::SnapshotRecord> ahead_;
  Index handed_out_;
  bool delivered_ = false;  // hand_out() was called
};

}  // namespace keelson::native
