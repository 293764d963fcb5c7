// Compares peer URLs by the addresses behind them. A pod's name, its own too, often appears in the
// DNS only some seconds after its process starts, so names that do not resolve are retried.
//
// Blocks. Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/log.h"
#include "shim/discovery/dns.h"

namespace keelson::discovery {

struct ResolverOptions {
  int retries = 30;  // of all lookups together
  base::Duration retry_interval = std::chrono::seconds(1);
  std::function<decltype(find_address)> lookup = find_address;
};

class Resolver {
 public:
  // `logger` outlives it.
  explicit Resolver(base::Logger& logger, ResolverOptions options = {})
      : logger_(logger), options_(std::move(options)) {}

  // "10.0.0.1:2380". Unavailable: the name did not resolve, and the retries are used up.
  absl::StatusOr<std::string> address(const std::string& host, uint16_t port);
  // Whether both lists have the same schemes, addresses and ports, in any order. A URL that is in
  // both is not resolved. Errors as above.
  absl::StatusOr<bool> same_urls(const std::vector<std::string>& a,
                                 const std::vector<std::string>& b);

 private:
  absl::StatusOr<std::vector<std::string>> resolve_others(const std::vector<std::string>& urls,
                                                          const std::vector<std::string>& skipped);

  base::Logger& logger_;
  const ResolverOptions options_;
  int retried_ = 0;
};

}  // namespace keelson::discovery
