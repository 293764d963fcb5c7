#include "backends/storage/bbolt/free_pages.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/base/check.h"

namespace keelson::bbolt {

size_t FreePages::first_fit(uint64_t pages) {
  const auto known = search_from_.try_emplace(pages, 0).first;
  size_t& at = known->second;
  if (known != search_from_.begin()) at = std::max(at, std::prev(known)->second);
  while (at < extents_.size() && extents_[at].count < pages) ++at;
  return at;
}

Extent FreePages::lowest(uint64_t pages) {
  const size_t at = first_fit(pages);
  return at < extents_.size() ? extents_[at] : Extent{end_, UINT64_MAX - end_};
}

uint64_t FreePages::allocate(uint64_t pages) {
  const size_t at = first_fit(pages);
  if (at == extents_.size()) return std::exchange(end_, end_ + pages);
  Extent& extent = extents_[at];
  extent.count -= pages;
  count_ -= pages;
  return std::exchange(extent.page, extent.page + pages);
}

void FreePages::add(std::vector<Extent> extents) {
  std::ranges::sort(extents, {}, &Extent::page);
  std::vector<Extent> all;
  std::ranges::merge(extents_, extents, std::back_inserter(all), {}, &Extent::page, &Extent::page);
  extents_.clear();
  search_from_.clear();
  count_ = 0;
  for (const Extent& each : all) {
    if (each.count == 0) continue;
    const uint64_t previous_end = extents_.empty() ? 2 : extents_.back().end();
    KEELSON_CHECK(each.page >= previous_end && each.end() <= end_, "a page is freed once");
    count_ += each.count;
    if (!extents_.empty() && each.page == previous_end) {
      extents_.back().count += each.count;
    } else {
      extents_.push_back(each);
    }
  }
  if (extents_.empty() || extents_.back().end() != end_) return;
  end_ = extents_.back().page;
  count_ -= extents_.back().count;
  extents_.pop_back();
}

}  // namespace keelson::bbolt
