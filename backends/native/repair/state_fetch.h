// Fetches the state of a healthy peer, outside Raft: it finds one, and has it send a snapshot. The
// result is a database file at Directory::received(). Its owner polls phase().
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "backends/native/replication/received_snapshot.h"
#include "raft/node/network.h"

namespace keelson::native {

using PeerUrls = std::vector<std::string>;  // of one member

// The position of the intact peer to ask next, if there is one. Each gets its turn, since any may
// be behind. Followers come first, since the leader has more to do. `last_tried` has the numbers of
// attempts, from 1. Pure.
std::optional<size_t> choose_source(const node::Network::DiskReports& reports,
                                    const std::map<MemberId, uint64_t>& last_tried);

// Thread-safe. It outlives the network.
class StateFetch {
 public:
  enum class Phase : uint8_t {
    kIdle,
    kSearching,
    kNoPeer,
    kFound,
    kRequested,
    kReceiving,
    kFetched,
    kNoRoom,  // the peer has read its whole state, but that did not fit on this disk
    kFailed,
  };

  explicit StateFetch(ReceivingParts parts) : parts_(std::move(parts)) {}

  // Abandons the current attempt. Leads to kNoPeer or kFound.
  void search(node::Network& network, std::vector<PeerUrls> peers);
  // Leads to kFetched, kNoRoom or kFailed. REQUIRES: kFound.
  void request(node::Network& network, Index at_least);
  void reset();

  Phase phase();
  MemberId source() const;         // from kFound on
  PeerUrls source_urls() const;    // likewise
  core::Snapshot fetched() const;  // in kFetched
  absl::Status error() const;      // in kNoPeer, kNoRoom and kFailed
  // In kNoRoom: whether the state would fit once `freed` bytes are free.
  bool would_fit(uint64_t freed) const;

  // For a snapshot with node::kRepairContext. Null if it is not the one that was asked for.
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message);

 private:
  class Incoming;
  void choose(uint64_t attempt, const std::vector<PeerUrls>& peers,
              const node::Network::DiskReports& reports);
  // False if the attempt is over already.
  bool end(uint64_t attempt, Phase phase, absl::Status error);

  const ReceivingParts parts_;
  std::atomic<uint64_t> received_bytes_{0};
  mutable base::Mutex mutex_;
  uint64_t attempt_ ABSL_GUARDED_BY(mutex_) = 0;
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kIdle;
  base::MonotonicTime deadline_ ABSL_GUARDED_BY(mutex_);  // of kRequested
  MemberId source_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, uint64_t> last_tried_ ABSL_GUARDED_BY(mutex_);
  PeerUrls source_urls_ ABSL_GUARDED_BY(mutex_);
  Index at_least_ ABSL_GUARDED_BY(mutex_);
  core::Snapshot snapshot_ ABSL_GUARDED_BY(mutex_);
  absl::Status error_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::native
