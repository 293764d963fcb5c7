#include "backends/storage/bbolt/tree.h"

#include <iterator>
#include <span>
#include <utility>

#include "api/base/check.h"

namespace keelson::bbolt {
namespace {

// Every branch gets two children at least, however long their keys: bbolt's rebalance() takes a
// branch with a single child for a fault.
std::vector<Child> write_branches(const std::vector<const Child*>& children, PageWriter& out) {
  std::vector<Child> branches;
  PageBuilder branch(kBranchFlag);
  for (size_t i = 0; i < children.size(); ++i) {
    const size_t left = children.size() - i;
    const size_t together = left == 2 ? kElementSize + children.back()->first_key.size() : 0;
    const bool full = !branch.fits(children[i]->first_key.size() + together, kPageSize);
    if (full && branch.count() >= 2 && left >= 2) {
      branches.push_back(out.write(branch));
      branch.clear();
    }
    branch.add(*children[i]);
  }
  branches.push_back(out.write(branch));
  return branches;
}

size_t size_after(size_t size, const Tree::Splice& splice) {
  return size - (splice.end - splice.begin) + splice.pages.size();
}

}  // namespace

const std::vector<Child>& Tree::level(size_t number) const {
  static const std::vector<Child> kNone;
  return number < levels_.size() ? levels_[number] : kNone;
}

Tree::Splice Tree::write_parents(size_t number, const Splice& children, PageWriter& out) const {
  const std::vector<Child>&old = level(number), &parents = level(number + 1);
  Splice above;
  size_t from = 0, to = old.size();  // the children of the parents that are replaced
  if (!parents.empty()) {
    while (above.begin + 1 < parents.size() &&
           from + parents[above.begin].elements <= children.begin) {
      from += parents[above.begin++].elements;
    }
    above.end = above.begin;
    to = from;
    do {
      to += parents[above.end++].elements;
    } while (to < children.end);
    if (size_after(to - from, children) < 2) {
      if (above.begin > 0) {
        from -= parents[--above.begin].elements;
      } else {
        to += parents[above.end++].elements;
      }
    }
  }
  std::vector<const Child*> all;
  for (size_t i = from; i < children.begin; ++i) all.push_back(&old[i]);
  for (const Child& each : children.pages) all.push_back(&each);
  for (size_t i = children.end; i < to; ++i) all.push_back(&old[i]);
  above.pages = write_branches(all, out);
  return above;
}

Tree::Change Tree::prepare(Splice leaves, PageWriter& out) const {
  KEELSON_CHECK(leaves.begin <= leaves.end && leaves.end <= level(0).size(), "no such leaves");
  Change change;
  change.push_back(std::move(leaves));
  for (size_t number = 0; size_after(level(number).size(), change.back()) > 1; ++number)
    change.push_back(write_parents(number, change.back(), out));
  return change;
}

uint64_t Tree::root_after(const Change& change) const {
  const Splice& top = change.back();
  const std::vector<Child>& old = level(change.size() - 1);
  if (!top.pages.empty()) return top.pages.front().page;
  if (top.begin > 0) return old.front().page;
  return top.end < old.size() ? old.back().page : 0;
}

std::vector<Child> Tree::branches_replaced_by(const Change& change) const {
  std::vector<Child> out;
  for (size_t number = 1; number < levels_.size(); ++number) {
    std::span<const Child> pages = levels_[number];
    if (number < change.size())
      pages = pages.subspan(change[number].begin, change[number].end - change[number].begin);
    out.insert(out.end(), pages.begin(), pages.end());
  }
  return out;
}

void Tree::apply(Change change) {
  const Splice& bottom = change.front();
  for (const Child& leaf : std::span(leaves()).subspan(bottom.begin, bottom.end - bottom.begin)) {
    leaf_pages_ -= leaf.pages;
    rows_ -= leaf.elements;
  }
  for (const Child& leaf : bottom.pages) {
    leaf_pages_ += leaf.pages;
    rows_ += leaf.elements;
  }
  levels_.resize(change.size());
  for (size_t number = 0; number < change.size(); ++number) {
    auto& [begin, end, pages] = change[number];
    std::vector<Child>& all = levels_[number];
    const auto at = all.erase(all.begin() + static_cast<ptrdiff_t>(begin),
                              all.begin() + static_cast<ptrdiff_t>(end));
    all.insert(at, std::move_iterator(pages.begin()), std::move_iterator(pages.end()));
  }
}

}  // namespace keelson::bbolt
