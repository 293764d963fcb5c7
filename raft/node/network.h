// The interfaces between a node, which uses no sockets, and its transport. raft/peer implements
// them with etcd's peer protocol; simulations drop, delay and duplicate messages here.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/base/waiter.h"
#include "raft/core/message.h"

namespace keelson::node {

// Receives a body in chunks. Called by one thread, which may block for backpressure.
class BodySink {
 public:
  virtual ~BodySink() = default;
  // Returns false if the transfer was aborted.
  virtual bool write(std::string_view chunk) = 0;
  // Whether the transfer was aborted, for a producer that works long before its first chunk.
  virtual bool aborted() { return false; }
};

// A kSnapshot message and its data, the store in etcd's database format. `message.snapshot` holds
// the metadata. `write` produces the file on a thread chosen by the network, and returns false if
// it could not finish. The first chunk may take any time; after it, the receiver times out after
// 5 s without one. `write` refers to the sender's store, so it must not outlive the network.
struct OutgoingSnapshot {
  core::Message message;
  std::function<bool(BodySink&)> write;
};

// Stores a snapshot that a peer is sending. Called by one thread at a time.
class IncomingSnapshot {
 public:
  // Discards the partial snapshot unless finish() was called.
  virtual ~IncomingSnapshot() = default;
  virtual bool write(std::string_view chunk) = 0;  // false if it cannot be stored
  // Marks the snapshot complete. `done` runs once it is durable and the node has the message, or
  // with an error, possibly after this object is destroyed.
  virtual void finish(base::Done<absl::Status> done) = 0;
};

// What a member tells its peers about its disk, outside Raft.
struct DiskReport {
  MemberId member;
  bool intact = false;  // it can send its state
  bool has_spare_room = false;
  bool leads = false;
  size_t connected_voters = 0;  // including itself; 0 if it should not lead, or before release 0.5
  bool blocked = false;         // the disk is full or has stalled
};

// The `context` of a snapshot that answers Network::ask_for_state(). Raft never sees it.
inline constexpr char kRepairContext[] = "KeelsonRepair";

// Receives messages and events from the network. Thread-safe and non-blocking.
class Inbound {
 public:
  virtual ~Inbound() = default;
  // Messages are ordered within a stream, but not across streams. REQUIRES: message.to is this
  // member.
  virtual void on_message(core::Message message) = 0;
  // Returns null to reject the snapshot.
  virtual std::unique_ptr<IncomingSnapshot> on_snapshot(core::Message message) = 0;
  // Messages to `member` may have been lost.
  virtual void on_unreachable(MemberId member) = 0;
  // Reports whether `member` received the whole snapshot at `index`.
  virtual void on_snapshot_sent(MemberId member, Index index, bool succeeded) = 0;
  // A peer reports that this member was permanently removed from the cluster.
  virtual void on_removed() = 0;

  // False while the member waits for a repair before it can load its state.
  virtual bool has_state() { return true; }
  // The answers to Network::ask_about_disk() and Network::ask_for_state().
  virtual DiskReport disk_report() { return {}; }
  virtual void on_state_wanted(MemberId, Index, base::Done<absl::Status> done) {
    std::move(done)(absl::UnimplementedError("this member sends no state"));
  }
  // The answer to Network::ask_for_trial(), from the leader of the term.
  virtual void on_trial_wanted(Term, base::Done<absl::Status> done) {
    std::move(done)(absl::UnimplementedError("this member runs no trial elections"));
  }
};

// Thread-safe and non-blocking. Messages may be lost, delayed, duplicated or reordered, except that
// a kPropose is never duplicated, because its entries would be committed twice.
class Network {
 public:
  virtual ~Network() = default;

  // Add a peer or update its URLs, and remove one. A removed member's messages are rejected, it is
  // told of its removal, and its ID is never reused. At startup, remove_member() is also called for
  // members that were removed earlier.
  virtual void set_member(MemberId member, std::vector<std::string> peer_urls) = 0;
  virtual void remove_member(MemberId member) = 0;

  // Drops messages to unknown members. REQUIRES: none is a kSnapshot.
  virtual void send(std::vector<core::Message> messages) = 0;
  virtual void send_snapshot(OutgoingSnapshot snapshot) = 0;
  // Makes the outgoing snapshots in flight fail soon, and drop their `write`, however slow their
  // receivers are. Later ones are sent as usual.
  virtual void cancel_snapshots() = 0;

  // The time since which `member` has been continuously connected, or nullopt if it is inactive.
  virtual std::optional<base::MonotonicTime> active_since(MemberId member) = 0;

  // Whether `member` last said that it honors core::is_term_bound(). Such a message is never
  // delivered to a process that does not.
  virtual bool accepts_term_bound(MemberId) { return false; }

  // These go to peer URLs, since a member that has lost its state knows no IDs. `done` may run on
  // any thread. Unimplemented: the peer is etcd or an older release.
  virtual void ask_about_disk(const std::vector<std::string>&,
                              base::Done<absl::StatusOr<DiskReport>> done) {
    std::move(done)(absl::UnimplementedError("this network carries only Raft"));
  }
  // Asks all `peers` at once. The reports are in their order.
  using DiskReports = std::vector<absl::StatusOr<DiskReport>>;
  void ask_about_disks(const std::vector<std::vector<std::string>>& peers,
                       base::Done<DiskReports> done) {
    auto each = base::gather<DiskReports::value_type>(peers.size(), std::move(done));
    for (size_t i = 0; i < peers.size(); ++i) ask_about_disk(peers[i], std::move(each[i]));
  }
  // Makes the peer send a snapshot at the index or later to this member's registered URLs, with
  // kRepairContext. OK once it has begun.
  virtual void ask_for_state(const std::vector<std::string>&, Index,
                             base::Done<absl::Status> done) {
    std::move(done)(absl::UnimplementedError("this network carries only Raft"));
  }
  // Makes a follower of this member run a trial election (raft/core/trial.cc) in the term. OK if it
  // wins. The duration is the longest that the trial may take.
  virtual void ask_for_trial(const std::vector<std::string>&, Term, base::Duration,
                             base::Done<absl::Status> done) {
    std::move(done)(absl::UnimplementedError("this network carries only Raft"));
  }
};

}  // namespace keelson::node
