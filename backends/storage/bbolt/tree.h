// The pages of one bucket's B+tree, without their rows. Replacing a range of its leaves rewrites
// only the branches above them. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "backends/storage/bbolt/pages.h"

namespace keelson::bbolt {

class Tree {
 public:
  // Replaces the pages [begin, end) of one level.
  struct Splice {
    size_t begin = 0, end = 0;
    std::vector<Child> pages;
  };
  // From the leaves up to the new root.
  using Change = std::vector<Splice>;

  Tree() = default;
  // The first change writes all branches above these.
  explicit Tree(std::vector<Child> leaves) { apply({{0, 0, std::move(leaves)}}); }

  const std::vector<Child>& leaves() const { return levels_.front(); }
  const std::vector<std::vector<Child>>& levels() const { return levels_; }  // from the leaves up
  uint64_t leaf_pages() const { return leaf_pages_; }
  uint64_t rows() const { return rows_; }

  // Writes the branches that the new leaves need. The tree itself stays as it is.
  Change prepare(Splice leaves, PageWriter& out) const;
  // These three take a result of prepare() for the tree as it is now.
  uint64_t root_after(const Change& change) const;  // 0 if no leaf is left
  std::vector<Child> branches_replaced_by(const Change& change) const;
  void apply(Change change);

 private:
  const std::vector<Child>& level(size_t number) const;
  Splice write_parents(size_t number, const Splice& children, PageWriter& out) const;

  std::vector<std::vector<Child>> levels_{1};
  uint64_t leaf_pages_ = 0, rows_ = 0;
};

}  // namespace keelson::bbolt
