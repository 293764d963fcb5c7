// Keeps the largest of a stream of items in bounded memory. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

namespace keelson::base {

// `Before` is a strict order in which the largest item comes first.
template <class Item, class Before>
class Largest {
 public:
  explicit Largest(size_t limit) : limit_(limit) {}

  // Returns the item that no longer fits, which may be `item` itself.
  std::optional<Item> add(Item item) {
    if (heap_.size() == limit_ && (limit_ == 0 || !Before()(item, heap_.front()))) return item;
    heap_.push_back(std::move(item));
    std::push_heap(heap_.begin(), heap_.end(), Before());
    if (heap_.size() <= limit_) return std::nullopt;
    std::pop_heap(heap_.begin(), heap_.end(), Before());
    std::optional<Item> smallest = std::move(heap_.back());
    heap_.pop_back();
    return smallest;
  }

  // Removes all items and returns them, largest first.
  std::vector<Item> take() {
    std::sort_heap(heap_.begin(), heap_.end(), Before());
    return std::exchange(heap_, {});
  }

 private:
  size_t limit_;
  std::vector<Item> heap_;  // the smallest is in front
};

}  // namespace keelson::base
