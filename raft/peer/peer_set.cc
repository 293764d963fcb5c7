#include "raft/peer/peer_set.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

// Bounded, because anyone who knows the cluster ID can claim to be a member.
constexpr ptrdiff_t kMaxProvisionalPeers = 16;

}  // namespace

void PeerSet::add(MemberId member, std::vector<std::string> peer_urls, bool provisional) {
  KEELSON_LOG(context_.logger, kInfo, provisional ? "added new remote peer" : "added remote peer",
              {"remote-peer-id", base::hex_id(member.value())}, {"remote-peer-urls", peer_urls});
  auto peer = std::make_shared<Peer>(context_, tasks_, member, provisional);
  peer->set_urls(std::move(peer_urls));
  peers_[member] = std::move(peer);
}

void PeerSet::set(MemberId member, std::vector<std::string> peer_urls) {
  const base::Lock lock(mutex_);
  const auto known = peers_.find(member);
  if (known != peers_.end() && !known->second->provisional())
    return known->second->set_urls(std::move(peer_urls));
  add(member, std::move(peer_urls), false);
}

void PeerSet::remove(MemberId member) {
  const base::Lock lock(mutex_);
  const auto known = peers_.find(member);
  if (known == peers_.end()) return;
  KEELSON_LOG(context_.logger, kInfo, "removed remote peer",
              {"removed-remote-peer-id", base::hex_id(member.value())});
  known->second->stop();
  peers_.erase(known);
}

void PeerSet::add_provisional(MemberId member, std::vector<std::string> peer_urls) {
  const base::Lock lock(mutex_);
  const ptrdiff_t provisional_peers = std::count_if(
      peers_.begin(), peers_.end(), [](const auto& peer) { return peer.second->provisional(); });
  if (peers_.contains(member) || provisional_peers >= kMaxProvisionalPeers) return;
  add(member, std::move(peer_urls), true);
}

std::shared_ptr<Peer> PeerSet::find(MemberId member) const {
  const base::Lock lock(mutex_);
  const auto known = peers_.find(member);
  return known == peers_.end() ? nullptr : known->second;
}

std::vector<std::shared_ptr<Peer>> PeerSet::all() const {
  std::vector<std::shared_ptr<Peer>> out;
  const base::Lock lock(mutex_);
  out.reserve(peers_.size());
  for (const auto& [member, peer] : peers_) out.push_back(peer);
  return out;
}

void PeerSet::clear() {
  const base::Lock lock(mutex_);
  for (const auto& [member, peer] : peers_) peer->stop();
  peers_.clear();
}

}  // namespace keelson::peer
