// Outgoing bytes for a peer. Small items are copied into one buffer. Large ones are shared with
// their owner, so an entry is in memory once however many peers receive it.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/payload.h"

namespace keelson::peer {

// Not thread-safe.
class Chunks {
 public:
  static constexpr size_t kMinSharedBytes = 2048;

  // The buffer for appending small items. The reference is valid until share().
  std::string& bytes() {
    if (chunks_.empty() || !chunks_.back().tail.empty()) chunks_.emplace_back();
    return chunks_.back().head;
  }
  // Appends `data`, which `owner` keeps alive. Copies it if it is small or has no owner.
  void share(std::string_view data, const std::shared_ptr<const void>& owner) {
    if (owner == nullptr || data.size() < kMinSharedBytes) {
      bytes().append(data);
      return;
    }
    if (chunks_.empty()) chunks_.emplace_back();
    chunks_.back().tail.push_back({owner, data});
  }
  // Removes and returns the chunks, in order.
  std::vector<base::Payload> take() { return std::exchange(chunks_, {}); }

 private:
  std::vector<base::Payload> chunks_;
};

}  // namespace keelson::peer
