// The open streams of one HTTP/2 connection, and lists of some of them by their numbers.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/container/flat_hash_map.h"
#include "shim/transport/http2/h2_stream.h"

namespace keelson::transport {

using H2Streams = absl::flat_hash_map<int32_t, std::shared_ptr<H2Stream>>;

// nullptr: it is closed.
inline H2Stream* find(const H2Streams& streams, int32_t id) {
  const auto at = streams.find(id);
  return at == streams.end() ? nullptr : at->second.get();
}

// Takes those out that were closed while they waited, which a peer can make as many as it likes.
template <class Ids>
void drop_closed(Ids& ids, const H2Streams& streams) {
  constexpr size_t kFew = 1000;
  if (ids.size() < 2 * streams.size() + kFew) return;
  std::erase_if(ids, [&streams](int32_t id) { return !streams.contains(id); });
}

}  // namespace keelson::transport
