#include "backends/state/engine/range_cover.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace keelson::engine {
namespace {

using model::KeyRange;

// The exclusive end of a range; `first` is true for the end of the key space.
using End = std::pair<bool, std::string>;

End end_of(const KeyRange& range) {
  if (range.open_ended()) return {true, ""};
  return {false, range.single() ? std::string(range.key) + '\0' : std::string(range.end)};
}

bool before(const KeyRange& a, const KeyRange& b) {
  return a.key != b.key ? a.key < b.key : end_of(a) < end_of(b);
}

// For a range whose end is at or below its key, etcd's verdict depends on the shape of the
// red-black tree that holds the permissions. The range holds no key, but the verdict decides a
// whole transaction, so we build the same tree.
struct TreeNode {
  KeyRange range;
  bool red = true;
  std::array<std::unique_ptr<TreeNode>, 2> child;
};
using Subtree = std::unique_ptr<TreeNode>;

bool is_red(const Subtree& tree) {
  return tree != nullptr && tree->red;
}

// Makes the child on `side` the root of the subtree.
void rotate_up(Subtree& tree, size_t side) {
  Subtree root = std::move(tree->child[side]);
  tree->child[side] = std::move(root->child[1 - side]);
  root->child[1 - side] = std::move(tree);
  tree = std::move(root);
}

void insert(Subtree& tree, const KeyRange& range) {
  if (tree == nullptr) {
    tree = std::make_unique<TreeNode>();
    tree->range = range;
    return;
  }
  const size_t side = before(range, tree->range) ? 0 : 1;
  Subtree& parent = tree->child[side];
  insert(parent, range);
  if (!parent->red || !std::ranges::any_of(parent->child, is_red)) return;
  tree->red = true;
  if (const Subtree& uncle = tree->child[1 - side]; is_red(uncle)) {
    parent->red = uncle->red = false;
    return;
  }
  if (is_red(parent->child[1 - side])) rotate_up(parent, 1 - side);
  rotate_up(tree, side);
  tree->red = false;
}

bool finds_key(const Subtree& tree, const KeyRange& requested) {
  if (tree == nullptr) return false;
  if (requested.key < tree->range.key) return finds_key(tree->child[0], requested);
  if (tree->range.contains(requested.key)) return true;
  return tree->range.key < requested.end &&
         (finds_key(tree->child[0], requested) || finds_key(tree->child[1], requested));
}

}  // namespace

bool covers_inverted(std::span<const KeyRange> granted, const KeyRange& requested) {
  Subtree tree;
  for (const KeyRange& range : granted) {
    insert(tree, range);
    tree->red = false;
  }
  return finds_key(tree, requested);
}

RangeSet::RangeSet(std::vector<KeyRange> ranges) {
  std::ranges::sort(ranges, {}, &KeyRange::key);
  for (const KeyRange& range : ranges) {
    if (range.empty()) continue;
    std::string end = end_of(range).second;
    if (intervals_.empty() || intervals_.back().end < range.key) {
      intervals_.push_back({std::string(range.key), std::move(end)});
    } else if (end.empty() || end > intervals_.back().end) {
      intervals_.back().end = std::move(end);
    }
    if (range.open_ended()) break;
  }
}

const RangeSet::Interval* RangeSet::find(std::string_view key) const {
  const auto after =
      std::partition_point(intervals_.begin(), intervals_.end(),
                           [key](const Interval& interval) { return interval.begin <= key; });
  if (after == intervals_.begin()) return nullptr;
  const Interval& interval = *(after - 1);
  return interval.end.empty() || key < interval.end ? &interval : nullptr;
}

bool covers(std::span<const RangeSet* const> granted, const KeyRange& requested) {
  std::string_view next = requested.key;  // the first key that is not known to be covered
  for (bool advanced = true; std::exchange(advanced, false);) {
    for (const RangeSet* set : granted) {
      const RangeSet::Interval* interval = set->find(next);
      if (interval == nullptr) continue;
      if (requested.single() || interval->end.empty()) return true;
      if (!requested.open_ended() && interval->end >= requested.end) return true;
      next = interval->end;
      advanced = true;
    }
  }
  return false;
}

}  // namespace keelson::engine
