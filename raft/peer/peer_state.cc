#include "raft/peer/peer_state.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

constexpr base::Duration kFailureLogInterval = std::chrono::seconds(30);

}  // namespace

void PeerState::set_urls(std::vector<std::string> urls) {
  std::sort(urls.begin(), urls.end());  // the order that etcd uses
  std::vector<Address> addresses;
  for (std::string& url : urls) {
    const std::optional<base::HttpTarget> target = parse_dial_url(url);
    if (target)
      addresses.push_back({*target, std::move(url)});
    else
      KEELSON_LOG(context.logger, kWarn,
                  "ignored an invalid peer URL; expected http://host:port or https://host:port",
                  {"remote-peer-id", base::hex_id(id.value())}, {"url", url});
  }
  const base::Lock lock(mutex_);
  const std::string current = addresses_.empty() ? "" : addresses_[current_].url;
  addresses_ = std::move(addresses);
  current_ = find_url(current);
  if (current_ == addresses_.size()) current_ = 0;
}

size_t PeerState::find_url(std::string_view url) const {
  return std::ranges::find(addresses_, url, &Address::url) - addresses_.begin();
}

bool PeerState::has_url(std::string_view url) const {
  const base::Lock lock(mutex_);
  return find_url(url) < addresses_.size();
}

void PeerState::mark_reachable(std::string_view url) {
  const base::Lock lock(mutex_);
  const size_t found = find_url(url);
  if (found == addresses_.size()) return;
  current_ = found;
  reachable_ = url;
}

std::optional<PeerState::Address> PeerState::address() const {
  const base::Lock lock(mutex_);
  if (addresses_.empty()) return std::nullopt;
  return addresses_[current_];
}

void PeerState::mark_unreachable(const Address& address) {
  const base::Lock lock(mutex_);
  leave(address);
}

void PeerState::mark_refused(const Address& address) {
  const base::Lock lock(mutex_);
  if (address.url != reachable_) leave(address);
}

void PeerState::leave(const Address& address) {
  if (addresses_.empty() || addresses_[current_].url != address.url) return;
  if (std::ranges::count(incoming_, address.url) > 0) return;
  current_ = (current_ + 1) % addresses_.size();
  reachable_.clear();
}

base::HttpAsk PeerState::make_request(const Address& address, std::string method,
                                      std::string path) const {
  base::HttpAsk out;
  out.target = address.target;
  out.request.method = std::move(method);
  out.request.path = std::move(path);
  out.request.headers = identity_headers(context.identity);
  out.connect_within = context.dial_timeout;
  out.patience = context.io_timeouts;
  return out;
}

void PeerState::set_incoming_stream(StreamKind kind, std::string url) {
  const base::Lock lock(mutex_);
  incoming_[static_cast<size_t>(kind)] = std::move(url);
}

void PeerState::set_outgoing_stream(StreamKind kind, bool open) {
  const base::Lock lock(mutex_);
  outgoing_[static_cast<size_t>(kind)] = open;
}

void PeerState::activate() {
  const base::Lock lock(mutex_);
  if (active_since_) return;
  active_since_ = context.clock.now();
  metrics.active.set(1);
  KEELSON_LOG(context.logger, kInfo, "peer became active", {"peer-id", base::hex_id(id.value())});
}

void PeerState::deactivate(std::string_view action, std::string_view reason) {
  const base::Lock lock(mutex_);
  const bool receives = !incoming_[0].empty() || !incoming_[1].empty();
  if (receives && (outgoing_[0] || outgoing_[1])) return;
  const base::MonotonicTime now = context.clock.now();
  const bool was_active = active_since_.has_value();
  active_since_.reset();
  metrics.active.set(0);
  if (was_active) metrics.disconnected.add();
  if (!was_active && now < next_warning_) return;
  next_warning_ = now + kFailureLogInterval;
  KEELSON_LOG(
      context.logger, kWarn,
      was_active ? "peer became inactive (message send to peer failed)" : "peer is unreachable",
      {"peer-id", base::hex_id(id.value())},
      {"error", "failed to " + std::string(action) + " (" + std::string(reason) + ")"},
      {"advice", "unless the peer is restarting, check its log, its peer URL and peer TLS"});
}

std::optional<base::MonotonicTime> PeerState::active_since() const {
  const base::Lock lock(mutex_);
  return active_since_;
}

}  // namespace keelson::peer
