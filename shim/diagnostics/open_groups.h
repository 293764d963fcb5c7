// Sums up ascending keys by KeyPath::resource. A path is a prefix of its keys, so its group is
// complete once a key lacks that prefix. Only the few groups that enclose the current key are kept,
// however many there are in all. Not thread-safe.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace keelson::diagnostics {

template <class Group>
class OpenGroups {
 public:
  using Close = absl::FunctionRef<void(std::string_view path, Group& group)>;

  // Closes the groups that end before `key`, and returns that of `path`, which starts as a copy of
  // `empty`. `path` must stay valid until its group is closed.
  Group& find(std::string_view key, std::string_view path, const Group& empty, Close close) {
    std::erase_if(open_, [&](auto& each) {
      if (key.starts_with(each.first)) return false;
      close(each.first, each.second);
      return true;
    });
    for (auto& [open_path, group] : open_) {
      if (open_path.size() == path.size()) return group;
    }
    return open_.emplace_back(path, empty).second;
  }

  void close_all(Close close) {
    for (auto& [path, group] : open_) close(path, group);
    open_.clear();
  }

 private:
  std::vector<std::pair<std::string_view, Group>> open_;
};

}  // namespace keelson::diagnostics
