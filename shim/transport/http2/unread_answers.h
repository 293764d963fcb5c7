// What the client of one connection has not read yet, and which of its calls wait until it has.
//
// etcd lets answers pile up without a bound. Here a call waits for room, and is not refused: a call
// whose answer may be a list, so of any size, while much is unread; any other only while small
// answers alone are many, so that a client's puts go on beside a list that it is still reading.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <cstddef>

#include "shim/transport/http2/h2_limits.h"

namespace keelson::transport {

// Pure; on the connection's io thread.
class UnreadAnswers {
 public:
  // Lists that may be under way at once, as none knows how long the others will be.
  static constexpr size_t kMostLists = 32;

  // Bytes that one connection, and all together, may leave unread.
  UnreadAnswers(size_t most, size_t most_of_all) : most_(most), most_of_all_(most_of_all) {}

  // `list`: of a list's answer, or of one that is larger than any one value.
  void count(ssize_t more, bool list) {
    bytes_ += static_cast<size_t>(more);
    if (list) of_lists_ += static_cast<size_t>(more);
  }
  size_t bytes() const { return bytes_; }
  void begin_list() { ++lists_; }
  void end_list() { --lists_; }

  // `all`: what the clients of all connections leave unread.
  bool must_wait(bool may_list, size_t all) const {
    if (may_list && lists_ >= kMostLists) return true;
    const size_t own = may_list ? bytes_ : bytes_ - of_lists_;
    const size_t share = may_list ? most_ / 4 * 3 : most_ / 4;
    return own > share || (all > most_of_all_ && own > std::min(share, kHeldInAnyCase));
  }

 private:
  const size_t most_, most_of_all_;
  size_t bytes_ = 0, of_lists_ = 0;
  size_t lists_ = 0;  // under way
};

}  // namespace keelson::transport
