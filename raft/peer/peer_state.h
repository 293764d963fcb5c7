// The state that all connections to one peer share: its URLs, its metrics and whether it is active.
//
// The outcome of the last request decides, with one exception. An open stream has heartbeats and a
// timeout, so it is newer evidence than the failure of a request, which may be minutes old.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "api/base/http_client.h"
#include "api/base/log.h"
#include "api/base/mutex.h"
#include "raft/peer/frames.h"
#include "raft/peer/headers.h"
#include "raft/peer/message_filter.h"
#include "raft/peer/metrics.h"

namespace keelson::peer {

// etcd's values. A peer may close a connection that is silent for kConnectionTimeout, so each
// stream sends three heartbeats in that time.
inline constexpr base::Duration kConnectionTimeout = std::chrono::seconds(5);
inline constexpr base::Duration kLinkHeartbeatInterval = kConnectionTimeout / 3;
// The minimum time between attempts to open a stream. There is no backoff.
inline constexpr base::Duration kRedialInterval = std::chrono::milliseconds(100);

// The settings and dependencies of this module's classes. Outlives all of them.
struct Context {
  const Identity identity;
  const base::Duration dial_timeout;  // covers DNS, connecting and the TLS handshake
  const base::HttpPatience io_timeouts;
  const base::Clock& clock;
  base::Logger& logger;
  base::Registry& registry;
  MessageFilter& filter;
  const std::function<void()> wake;    // runs the peers' tick() ahead of schedule
  base::HttpClient* client = nullptr;  // set before the first request
};

// Thread-safe.
class PeerState {
 public:
  PeerState(const Context& shared_context, MemberId member)
      : context(shared_context),
        id(member),
        metrics(shared_context.registry, shared_context.identity.self, member) {}

  // Replaces the URLs, ignoring invalid ones. Requests in flight are not affected.
  void set_urls(std::vector<std::string> urls);

  // One of the peer's URLs.
  struct Address {
    base::HttpTarget target;
    std::string url;
  };
  // The current address, or nullopt if the peer has none.
  std::optional<Address> address() const;
  bool has_url(std::string_view url) const;
  // Makes `url` the current one, if the peer still has it.
  void mark_reachable(std::string_view url);
  // Switches to the next URL, if `address` is still the current one and no stream comes from it.
  void mark_unreachable(const Address& address);
  // For a stream that was refused because this member is unknown there. A peer that is joining
  // does that until it has its snapshot, but so does any other process at a wrong URL. So this is
  // mark_unreachable(), unless `address` is the one that was last found reachable.
  void mark_refused(const Address& address);
  // Builds a request to `address` with this member's headers.
  base::HttpAsk make_request(const Address& address, std::string method, std::string path) const;

  // The URL from which that stream is being read; empty when it has ended.
  void set_incoming_stream(StreamKind kind, std::string url);
  void set_outgoing_stream(StreamKind kind, bool open);
  // Marks the peer active: it has connected or accepted a request.
  void activate();
  // Marks the peer inactive because `action`, such as "dial stream message", failed. Does nothing
  // while streams are open in both directions.
  void deactivate(std::string_view action, std::string_view reason);
  // When the peer became active; nullopt if it is not.
  std::optional<base::MonotonicTime> active_since() const;

  const Context& context;
  const MemberId id;
  const PeerMetrics metrics;

 private:
  // Its position in addresses_, or their number.
  size_t find_url(std::string_view url) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void leave(const Address& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable base::Mutex mutex_;
  std::vector<Address> addresses_ ABSL_GUARDED_BY(mutex_);
  size_t current_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string reachable_ ABSL_GUARDED_BY(mutex_);  // from mark_reachable(), until it is left
  std::array<std::string, 2> incoming_ ABSL_GUARDED_BY(mutex_);  // by StreamKind
  std::array<bool, 2> outgoing_ ABSL_GUARDED_BY(mutex_) = {};
  std::optional<base::MonotonicTime> active_since_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime next_warning_ ABSL_GUARDED_BY(mutex_);  // rate-limits repeated failures
};

}  // namespace keelson::peer
