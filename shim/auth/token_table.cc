#include "shim/auth/token_table.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"

namespace keelson::auth {

TokenTable::Entry* TokenTable::find(std::string_view token, base::Duration now) {
  struct Slot {
    size_t hash = 0;
    std::shared_ptr<Entry> entry;
  };
  thread_local std::array<Slot, 256> cache;
  const size_t hash = absl::Hash<std::string_view>()(token);
  Slot& slot = cache[hash % cache.size()];
  // The hash comes first, so that the time does not tell how much of a guess was right.
  if (slot.hash != hash || !slot.entry || slot.entry->table != this || slot.entry->token != token) {
    base::Lock lock(mutex_);
    const auto found = entries_.find(token);
    if (found == entries_.end()) return nullptr;
    slot = {hash, found->second};
  }
  return now < slot.entry->expiry.load() ? slot.entry.get() : nullptr;
}

void TokenTable::add(std::string_view token, Claims claims, base::Duration now) {
  const auto entry = std::make_shared<Entry>();
  entry->token = token;
  entry->user = std::move(claims.user);
  entry->auth_revision = claims.auth_revision;
  entry->expiry = claims.expiry;
  entry->table = this;
  base::Lock lock(mutex_);
  if (entries_.size() >= next_sweep_) make_room(now);
  entries_.try_emplace(std::string_view(entry->token), entry);
}

// Leaves at least a quarter of the capacity free, so that the cost per token is constant.
void TokenTable::make_room(base::Duration now) {
  remove_if([now](const Entry& entry) { return entry.expiry.load() <= now; });
  if (const size_t keep = capacity_ / 4 * 3; entries_.size() > keep) {
    std::vector<std::pair<base::Duration, Entry*>> order;
    for (const auto& each : entries_)
      order.emplace_back(each.second->expiry.load(), each.second.get());
    const auto first_kept = order.end() - static_cast<ptrdiff_t>(keep);
    std::nth_element(order.begin(), first_kept, order.end());
    for (auto each = order.begin(); each != first_kept; ++each) each->second->table = nullptr;
    remove_if([](const Entry& entry) { return entry.table == nullptr; });
  }
  next_sweep_ = std::min(capacity_, 2 * entries_.size());
}

std::string TokenTable::longest_lived(absl::FunctionRef<bool(const Entry&)> matches) {
  base::Lock lock(mutex_);
  const Entry* best = nullptr;
  for (const auto& [token, entry] : entries_) {
    if (matches(*entry) && (best == nullptr || best->expiry.load() < entry->expiry.load()))
      best = entry.get();
  }
  return best == nullptr ? "" : best->token;
}

void TokenTable::remove_user(std::string_view user) {
  base::Lock lock(mutex_);
  remove_if([user](const Entry& entry) { return entry.user == user; });
}

void TokenTable::clear() {
  base::Lock lock(mutex_);
  remove_if([](const Entry&) { return true; });
}

void TokenTable::remove_if(absl::FunctionRef<bool(const Entry&)> matches) {
  absl::erase_if(entries_, [matches](const auto& each) {
    if (!matches(*each.second)) return false;
    each.second->table = nullptr;
    return true;
  });
}

}  // namespace keelson::auth
