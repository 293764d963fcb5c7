#include "shim/transport/client/dial.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "api/base/status.h"
#include "api/base/url.h"
#include "shim/transport/client/http1_client.h"
#include "shim/transport/io/io_loop.h"

namespace keelson::transport {
namespace {

constexpr size_t kMostResting = 8;  // connections to one server

// Would a request with this text in its first line be a different one?
bool is_clean(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c != 0x7f; });
}

// TCP keepalive detects a dead peer within 30 seconds. A request is one write, so Nagle's algorithm
// would only delay it.
void prepare_outbound(int descriptor) {
  const int on = 1, idle = 15, interval = 5, probes = 3;
  setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

absl::StatusOr<std::vector<SocketAddress>> unix_socket_address(const std::string& path) {
  SocketAddress address{.size = sizeof(sockaddr_un)};
  auto* local = reinterpret_cast<sockaddr_un*>(&address.bytes);
  if (path.size() >= sizeof local->sun_path)
    return absl::UnavailableError("the socket path is too long");
  local->sun_family = AF_UNIX;
  path.copy(local->sun_path, path.size());
  return std::vector{address};
}

std::string url_of(const base::HttpTarget& target) {
  return std::string(target.unix_socket ? "unix" : "http") + (target.tls ? "s://" : "://") +
         authority_of(target);
}

}  // namespace

std::string authority_of(const base::HttpTarget& target) {
  return base::join_host_port(target.host, target.port);
}

Http1Client* ClientPool::take(const std::string& key) {
  const auto at = resting_.find(key);
  if (at == resting_.end()) return nullptr;
  Http1Client* client = at->second.back();
  at->second.pop_back();
  if (at->second.empty()) resting_.erase(at);
  return client;
}

bool ClientPool::keep(const std::string& key, Http1Client& client) {
  if (closed_) return false;
  std::vector<Http1Client*>& resting = resting_[key];
  if (resting.size() >= kMostResting) return false;
  resting.push_back(&client);
  client.rest(most_rest_);
  return true;
}

void ClientPool::forget(const std::string& key, const Http1Client& client) {
  const auto at = resting_.find(key);
  if (at == resting_.end()) return;
  std::erase(at->second, &client);
  if (at->second.empty()) resting_.erase(at);
}

void ClientPool::close() {
  closed_ = true;
  for (const auto& [key, clients] : std::exchange(resting_, {}))
    for (Http1Client* client : clients) client->close();
}

Dial::Dial(std::shared_ptr<ClientPool> pool, base::HttpAsk ask, size_t body_bytes,
           std::shared_ptr<HttpStream> stream)
    : pool_(std::move(pool)),
      ask_(std::move(ask)),
      body_bytes_(body_bytes),
      key_(url_of(ask_.target)),
      stream_(std::move(stream)),
      late_(&Dial::on_late, this) {}

// With a stream only if its loop has ended and dropped it.
Dial::~Dial() {
  if (late_.armed()) pool_->loop().timers().cancel(late_);
  if (stream_ != nullptr) stream_->abandon("the local server is shutting down");
}

void Dial::start() {
  stream_->set_carrier(*this);
  if (stream_ == nullptr) return;
  const HttpRequest& request = ask_.request;
  if (!is_clean(request.method) || !is_clean(request.path) || !is_clean(request.query))
    return on_give_up("malformed request line");
  if (Http1Client* resting = pool_->take(key_)) return on_connected(*resting);
  connect_by_ = pool_->loop().now() + ask_.connect_within;
  pool_->loop().timers().set(late_, connect_by_);
  if (ask_.target.unix_socket) return on_found(unix_socket_address(authority_of(ask_.target)));
  pool_->names().find(
      ask_.target.host, ask_.target.port,
      [self = shared_from_this()](const absl::StatusOr<std::vector<SocketAddress>>& found) {
        self->pool_->loop().post([self, found] { self->on_found(found); });
      });
}

void Dial::on_found(const absl::StatusOr<std::vector<SocketAddress>>& found) {
  if (found.ok()) addresses_ = *found;
  error_ = base::error_text(found.status());
  try_next();
}

void Dial::try_next() {
  if (stream_ == nullptr) return;
  while (next_ < addresses_.size())
    if (try_address(addresses_[next_++])) return;
  fail();
}

bool Dial::try_address(const SocketAddress& address) {
  const auto* at = reinterpret_cast<const sockaddr*>(&address.bytes);
  const int fd = ::socket(at->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) {
    error_ = std::generic_category().message(errno);
    return false;
  }
  prepare_outbound(fd);
  const SocketAddress& local = pool_->local_address();
  const bool bound = local.bytes.ss_family != at->sa_family ||
                     ::bind(fd, reinterpret_cast<const sockaddr*>(&local.bytes), local.size) == 0;
  if (!bound || (::connect(fd, at, address.size) != 0 && errno != EINPROGRESS)) {
    error_ = std::generic_category().message(errno);
    ::close(fd);
    return false;
  }
  IoLoop& loop = pool_->loop();
  Peer peer;
  peer.address = address_text(at, address.size);
  peer.tls = ask_.target.tls;
  auto connection = std::make_unique<Connection>(
      loop, fd, std::move(peer), peer.tls ? pool_->tls().connect(ask_.target.host) : nullptr);
  auto client = std::make_unique<Http1Client>(*connection, shared_from_this());
  client_ = client.get();
  connection->speak(std::move(client));
  // The addresses share the time that is left, since the first may lead nowhere.
  const auto share = static_cast<int64_t>(addresses_.size() - next_ + 1);
  loop.timers().set(late_, loop.now() + (connect_by_ - loop.now()) / share);
  loop.shared().connections.fetch_add(1);
  loop.add(std::move(connection));
  return true;
}

void Dial::on_connected(Http1Client& client) {
  client_ = nullptr;
  pool_->loop().timers().cancel(late_);
  client.carry(ask_, body_bytes_, std::exchange(stream_, nullptr));
}

// Inside the work of the connection that is lost, or of all: the next one begins outside of it.
void Dial::on_failed(const std::string& why) {
  client_ = nullptr;
  error_ = why;
  if (stream_ != nullptr) pool_->loop().post([self = shared_from_this()] { self->try_next(); });
}

void Dial::fail() {
  on_give_up("cannot connect to " + authority_of(ask_.target) + ": " + error_);
}

void Dial::on_late(void* self) {
  auto* dial = static_cast<Dial*>(self);
  if (dial->client_ != nullptr && dial->next_ < dial->addresses_.size())
    return dial->client_->close();
  dial->error_ = "connection timed out";
  dial->fail();
}

void Dial::on_give_up(std::string_view error) {
  const std::shared_ptr<Dial> self = shared_from_this();
  pool_->loop().timers().cancel(late_);
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->end(error);
  if (client_ != nullptr) client_->close();
}

}  // namespace keelson::transport
