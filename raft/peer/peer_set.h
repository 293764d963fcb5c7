// This member's peers, by ID.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "raft/peer/peer.h"

namespace keelson::peer {

// Thread-safe.
class PeerSet {
 public:
  PeerSet(const Context& context, base::Executor& tasks) : context_(context), tasks_(tasks) {}

  void set(MemberId member, std::vector<std::string> peer_urls);
  void remove(MemberId member);
  // Adds a sender that claims to be a member but is unknown here, since the local configuration may
  // be out of date. It gets responses at `peer_urls` until set() or remove() is called for it.
  void add_provisional(MemberId member, std::vector<std::string> peer_urls);
  // Returns null for an unknown member.
  std::shared_ptr<Peer> find(MemberId member) const;
  std::vector<std::shared_ptr<Peer>> all() const;
  void clear();

 private:
  void add(MemberId member, std::vector<std::string> peer_urls, bool provisional)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Context& context_;
  base::Executor& tasks_;
  mutable base::Mutex mutex_;
  absl::flat_hash_map<MemberId, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
