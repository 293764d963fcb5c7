#include "backends/native/replica/peers.h"

#include <algorithm>
#include <tuple>

#include "api/base/status.h"
#include "backends/native/repair/known_peers.h"

namespace keelson::native {

bool Peers::is_connected(MemberId member) const {
  return network_ != nullptr && network_->active_since(member).has_value();
}

void Peers::update(MemberId member) {
  tell_network(member);
  save_urls();
}

void Peers::update_all() {
  for (const auto& [id, member] : members_.roster().members) tell_network(id);
  for (const MemberId id : members_.roster().removed) tell_network(id);
  save_urls();
}

void Peers::tell_network(MemberId member) {
  if (network_ == nullptr || member == parts_.self) return;
  const auto found = members_.roster().members.find(member);
  if (found == members_.roster().members.end()) return network_->remove_member(member);
  network_->set_member(member, found->second.peer_urls);
}

// A member that loses its database file finds its peers by these. After a failure, the next change
// or start tries again.
void Peers::save_urls() {
  const absl::Status status = save_peers(parts_.system.files, parts_.directory,
                                         repair_sources(members_.roster(), parts_.self));
  if (status.ok()) return;
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to save the peers' URLs for a repair",
              {"error", base::error_text(status)});
}

backends::MembersView Peers::view(const core::Raft& raft) const {
  backends::MembersView out;
  out.open = network_ != nullptr;
  out.leads = raft.role() == core::Role::kLeader;
  for (const auto& [id, member] : members_.roster().members) {
    if (id == parts_.self) {
      if (out.leads) out.matches[id] = raft.saved_index();
      continue;
    }
    if (network_ != nullptr) {
      if (const auto since = network_->active_since(id)) out.heard_since[id] = *since;
    }
    const core::Progress* progress = raft.progress(id);
    if (progress == nullptr) continue;
    out.matches[id] = progress->match();
    if (!progress->recently_active()) out.silent.insert(id);
  }
  out.silent.insert(members_.roster().removed.begin(), members_.roster().removed.end());
  return out;
}

MemberId Peers::electable_successor(const core::Raft& raft) const {
  std::tuple<bool, Index, MemberId> best;
  size_t votes = raft.members().is_voter(parts_.self) ? 1 : 0;
  for (const MemberId id : raft.members().voters()) {
    if (id == parts_.self || !is_connected(id)) continue;
    ++votes;
    const core::Progress* peer = raft.progress(id);  // null once this member no longer leads
    if (peer != nullptr && peer->declines_leadership()) continue;
    best = std::max(best, peer != nullptr ? std::tuple(peer->recently_active(), peer->match(), id)
                                          : std::tuple(false, Index(), id));
  }
  return votes >= raft.members().quorum() ? std::get<MemberId>(best) : MemberId();
}

}  // namespace keelson::native
