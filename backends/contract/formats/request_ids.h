// Numbers of requests, as etcd's members make them: no two members and no two lives of one give the
// same, so that each finds its own again in the log.
#pragma once

#include <chrono>
#include <cstdint>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::backends {

// The first one of a life that begins now; each further one is higher by 1.
inline uint64_t first_request_id(MemberId member, base::WallTime now) {
  const auto milliseconds = static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now.since_epoch).count());
  return (member.value() & 0xffff) << 48 | (milliseconds & ((1ull << 40) - 1)) << 8 | 1;
}

}  // namespace keelson::backends
