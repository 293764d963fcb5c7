// etcd's timeout for one request, from a client or to another member. Pure.
#pragma once

#include <chrono>

#include "api/base/clock.h"

namespace keelson::base {

// Long enough for queueing and disk delays, and for an election.
constexpr Duration request_timeout(Duration election_timeout) {
  return std::chrono::seconds(5) + 2 * election_timeout;
}

}  // namespace keelson::base
