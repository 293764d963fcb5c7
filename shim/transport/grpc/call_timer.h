// Detects slow unary calls. A fast call pays one clock reading and one short copy, no allocation.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "api/base/clock.h"
#include "api/base/payload.h"
#include "shim/transport/service.h"

namespace keelson::transport {

// The views and pointers are valid during on_slow_call().
struct SlowCall {
  std::string_view path, remote;
  base::Duration took;
  std::string_view request_prefix;  // may contain values and passwords
  size_t request_size;
  const base::Payload* response;  // null if the call failed or was cancelled
};

// Thread-safe. Called on I/O threads, so it must not block.
class SlowCallObserver {
 public:
  SlowCallObserver(const base::Clock& clock, base::Duration threshold)
      : clock_(clock), threshold_(threshold) {}
  virtual ~SlowCallObserver() = default;
  virtual void on_slow_call(const SlowCall& call) const = 0;

  const base::Clock& clock() const { return clock_; }
  base::Duration threshold() const { return threshold_; }

 private:
  const base::Clock& clock_;
  const base::Duration threshold_;
};

// Times one call for Method::slow_calls. Not thread-safe.
class CallTimer {
 public:
  // Keeps the start of `request`, because the handler consumes it.
  void start(const Method& method, std::string_view request, base::MonotonicTime now) {
    if (method.slow_calls == nullptr) return;
    method_ = &method;
    started_ = now;
    request_size_ = request.size();
    request.copy(prefix_, sizeof prefix_);
  }

  // Only the first stop() after start() has an effect.
  void stop(const Peer& peer, const base::Payload* response) {
    const Method* method = std::exchange(method_, nullptr);
    if (method == nullptr) return;
    const SlowCallObserver& observer = *method->slow_calls;
    const base::Duration took = observer.clock().now() - started_;
    if (took <= observer.threshold()) [[likely]]
      return;
    const std::string_view prefix(prefix_, std::min(request_size_, sizeof prefix_));
    observer.on_slow_call({method->path, peer.address, took, prefix, request_size_, response});
  }

 private:
  const Method* method_ = nullptr;
  base::MonotonicTime started_;
  size_t request_size_ = 0;
  char prefix_[256];  // enough for the range of a Kubernetes list
};

}  // namespace keelson::transport
