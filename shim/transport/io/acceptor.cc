#include "shim/transport/io/acceptor.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace keelson::transport {
namespace {

constexpr int kAcceptsPerTurn = 64;
constexpr base::Duration kRest = std::chrono::milliseconds(100);
// New connections that are there before idle ones have made room for them. Others wait in the
// kernel's queue, so that a thousand at once do not take the descriptors that the log needs.
constexpr size_t kMostAhead = 16;
constexpr base::Duration kRoomSoon = std::chrono::milliseconds(1);

}  // namespace

Acceptor::Acceptor(Listener& listener, std::vector<std::unique_ptr<IoLoop>>& loops, size_t& next)
    : listener_(listener),
      loops_(loops),
      next_(next),
      home_(*loops.front()),
      rest_(&Acceptor::on_rested, this) {}

Acceptor::~Acceptor() = default;

void Acceptor::start() {
  home_.watch(listener_.fd(), this, EPOLLIN);
  watched_ = true;
}

void Acceptor::stop() {
  home_.timers().cancel(rest_);
  if (watched_) home_.unwatch(listener_.fd());
  watched_ = false;
  listener_.close();
}

void Acceptor::rest(base::Duration time) {
  home_.unwatch(listener_.fd());
  watched_ = false;
  home_.timers().set(rest_, home_.now() + time);
}

void Acceptor::run_short() {
  KEELSON_LOG(home_.shared().logger, kWarn, "cannot accept connections",
              {"error", std::string_view(strerror(errno))});
  for (auto& loop : loops_) loop->post([at = loop.get()] { at->make_room(); });
  rest(kRest);
}

bool Acceptor::crowded() const {
  const size_t most = home_.shared().options.max_connections;
  return most > 0 && home_.shared().connections >= most + kMostAhead;
}

void Acceptor::on_rested(void* self) {
  static_cast<Acceptor*>(self)->start();
}

void Acceptor::on_events(uint32_t) {
  for (int i = 0; i < kAcceptsPerTurn && watched_; ++i) {
    if (crowded()) return rest(kRoomSoon);
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    auto* peer_address = reinterpret_cast<sockaddr*>(&address);
    const int fd = ::accept4(listener_.fd(), peer_address, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
      Peer peer;
      peer.address = address_text(peer_address, size);
      hand_out(fd, std::move(peer));
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    // Anything but an empty queue is a lack of descriptors or memory.
    if (errno != EAGAIN) run_short();
    return;
  }
}

void Acceptor::hand_out(int fd, Peer peer) {
  Shared& shared = home_.shared();
  const size_t most = shared.options.max_connections;
  const size_t at = next_++ % loops_.size();
  if (shared.connections.fetch_add(1) >= most && most > 0)
    return squeeze_in(fd, std::move(peer), at, loops_.size() - 1);
  IoLoop& loop = *loops_[at];
  if (&loop == &home_) return loop.adopt(fd, listener_, std::move(peer));
  loop.post([&loop, fd, this, peer = std::move(peer)]() mutable {
    loop.adopt(fd, listener_, std::move(peer));
  });
}

void Acceptor::squeeze_in(int fd, Peer peer, size_t at, size_t others) {
  IoLoop& loop = *loops_[at];
  loop.post([&loop, fd, at, others, this, peer = std::move(peer)]() mutable {
    if (loop.make_room()) return loop.adopt(fd, listener_, std::move(peer));
    if (others > 0) return squeeze_in(fd, std::move(peer), (at + 1) % loops_.size(), others - 1);
    KEELSON_LOG(home_.shared().logger, kWarn,
                "refused a connection because all are in use; raise the limit on open files",
                {"remote-addr", peer.address}, {"limit", home_.shared().options.max_connections});
    ::close(fd);
    home_.shared().forget_connection();
  });
}

}  // namespace keelson::transport
