// A queue for each key, served in turn. Not thread-safe.
#pragma once

#include <cstdint>
#include <iterator>
#include <list>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "api/base/check.h"

namespace keelson::scheduler {

template <class Item>
class RoundRobin {
 public:
  bool empty() const { return turns_.empty(); }

  // A key without waiting items is served last, so after one item of each other key.
  void push(uint64_t key, Item item) {
    const auto [at, added] = index_.try_emplace(key);
    if (added) at->second = turns_.insert(turns_.end(), Queue{key, {}});
    at->second->items.push_back(std::move(item));
    if (at->second->items.size() > length(longest_)) longest_ = key;
  }
  // Null if no item of the key waits.
  const Item* oldest(uint64_t key) const {
    const auto at = index_.find(key);
    return at == index_.end() ? nullptr : &at->second->items.front();
  }

  // These REQUIRE an item.
  const Item& next() const { return turns_.front().items.front(); }
  Item pop() {
    KEELSON_CHECK(!empty(), "an item waits");
    const auto queue = turns_.begin();
    turns_.splice(turns_.end(), turns_, queue);
    return take(queue, queue->items.begin());
  }
  // The newest item of the queue that was the longest when it last grew.
  Item evict() {
    KEELSON_CHECK(!empty(), "an item waits");
    const auto at = index_.find(longest_);
    const auto queue = at == index_.end() ? std::prev(turns_.end()) : at->second;
    return take(queue, std::prev(queue->items.end()));
  }

 private:
  struct Queue {
    uint64_t key;
    std::list<Item> items;  // never empty
  };
  using Turn = typename std::list<Queue>::iterator;

  size_t length(uint64_t key) const {
    const auto at = index_.find(key);
    return at == index_.end() ? 0 : at->second->items.size();
  }
  Item take(Turn queue, typename std::list<Item>::iterator at) {
    Item item = std::move(*at);
    queue->items.erase(at);
    if (!queue->items.empty()) return item;
    index_.erase(queue->key);
    turns_.erase(queue);
    return item;
  }

  std::list<Queue> turns_;
  absl::flat_hash_map<uint64_t, Turn> index_;
  uint64_t longest_ = 0;
};

}  // namespace keelson::scheduler
