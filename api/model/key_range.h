// A range of keys as etcd writes it: [key, end).
#pragma once

#include <string>
#include <string_view>

namespace keelson::model {

// `end` empty: the one key. `end` == "\0" (one zero byte): from key to the end of the key space.
// Otherwise half-open; end <= key is an empty range. Views must outlive the range.
struct KeyRange {
  std::string_view key;
  std::string_view end;

  bool single() const { return end.empty(); }
  bool open_ended() const { return end.size() == 1 && end[0] == '\0'; }
  bool contains(std::string_view k) const {
    if (single()) return k == key;
    return k >= key && (open_ended() || k < end);
  }
  bool empty() const { return !single() && !open_ended() && end <= key; }
  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

// The `end` of the range of all keys that start with `prefix`.
inline std::string prefix_end(std::string prefix) {
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (prefix.empty()) return std::string(1, '\0');
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

}  // namespace keelson::model
