// The interfaces between a node, which uses no sockets, and its transport. raft/peer implements
// them with etcd's peer protocol; simulations drop, delay and duplicate messages here.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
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
// 5 s without one.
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

  // The time since which `member` has been continuously connected, or nullopt if it is inactive.
  virtual std::optional<base::MonotonicTime> active_since(MemberId member) = 0;
};

}  // namespace keelson::node
