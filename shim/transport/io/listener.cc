#include "shim/transport/io/listener.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "api/base/errno_text.h"
#include "api/base/socket_address.h"
#include "api/base/url.h"

namespace keelson::transport {
namespace {

constexpr int kBacklog = 4096;

// An address to bind.
struct Place {
  sockaddr_storage address{};
  socklen_t size = 0;

  sockaddr* any() { return reinterpret_cast<sockaddr*>(&address); }
  sockaddr_in& v4() { return reinterpret_cast<sockaddr_in&>(address); }
  sockaddr_in6& v6() { return reinterpret_cast<sockaddr_in6&>(address); }
  bool is_v4() const { return address.ss_family == AF_INET; }
  uint16_t port() { return ntohs(is_v4() ? v4().sin_port : v6().sin6_port); }
  // Does it stand for every address of its family?
  bool is_wildcard() {
    return is_v4() ? v4().sin_addr.s_addr == INADDR_ANY : IN6_IS_ADDR_UNSPECIFIED(&v6().sin6_addr);
  }
};

Place wildcard(int family, uint16_t port) {
  Place out;
  out.address.ss_family = static_cast<sa_family_t>(family);
  out.size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  (family == AF_INET ? out.v4().sin_port : out.v6().sin6_port) = htons(port);
  return out;
}

// Of a name its first IPv4 address, as by Go; "" is every address.
bool resolve(const std::string& host, uint16_t port, Place& out) {
  out = wildcard(AF_INET, port);
  if (host.empty()) return true;
  const auto found = base::look_up_host(host, port);
  if (!found.ok()) return false;
  const base::SocketAddress& best = base::preferred_address(*found);
  out = {best.bytes, best.size};
  return true;
}

// What accepted sockets inherit. A peer that vanished is noticed within five minutes, as by etcd's
// listener.
void set_for_connections(int fd) {
  const int on = 1, seconds = 30, probes = 9;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof seconds);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

// A listening socket, or -1 with "bind: address already in use" in `error` and errno set.
int listen_at(Place& place, bool reuse_port, std::string& error) {
  const int fd = ::socket(place.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return error = "socket: " + base::errno_text(errno), -1;
  const int on = 1, off = 0;
  // Go sets SO_REUSEADDR on every listener; it lets a restarted server bind while old connections
  // are in TIME_WAIT. A port that is listened on stays taken.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (reuse_port) setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (!place.is_v4()) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  set_for_connections(fd);
  if (::bind(fd, place.any(), place.size) == 0 && ::listen(fd, kBacklog) == 0) return fd;
  const int code = errno;
  error = "bind: " + base::errno_text(code);
  ::close(fd);
  errno = code;
  return -1;
}

}  // namespace

std::string address_text(const sockaddr* address, size_t size) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address->sa_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(address);
    inet_ntop(AF_INET, &v4->sin_addr, text, sizeof text);
    return base::join_host_port(text, ntohs(v4->sin_port));
  }
  if (address->sa_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(address);
    // A v4 client of a socket for both families shows as what it is.
    if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
      inet_ntop(AF_INET, v6->sin6_addr.s6_addr + 12, text, sizeof text);
    else
      inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof text);
    return base::join_host_port(text, ntohs(v6->sin6_port));
  }
  const auto* local = reinterpret_cast<const sockaddr_un*>(address);
  return size > offsetof(sockaddr_un, sun_path) ? std::string(local->sun_path) : std::string("@");
}

Listener::~Listener() {
  close();
}

void Listener::close() {
  if (fd_ < 0) return;
  ::close(fd_);
  fd_ = -1;
  if (!unix_path_.empty()) ::unlink(unix_path_.c_str());
}

std::string Listener::open(const Listen& listen, const ServerOptions& options,
                           base::Logger& logger) {
  if (!listen.unix_path.empty()) return open_unix(listen);
  const std::string where = "listen tcp " + base::join_host_port(listen.host, listen.port) + ": ";
  Place place;
  if (!resolve(listen.host, listen.port, place))
    return where + "lookup " + listen.host + ": no such host";
  std::string error;
  if (place.is_wildcard()) {
    // 0.0.0.0 and [::] are every address of both families, as with Go.
    const bool asked_v4 = place.is_v4();
    place = wildcard(AF_INET6, listen.port);
    fd_ = listen_at(place, options.reuse_port, error);
    const bool taken = fd_ < 0 && errno == EADDRINUSE;
    // Else the machine has no IPv6.
    if (fd_ < 0 && (asked_v4 || !taken)) place = wildcard(AF_INET, listen.port);
    if (fd_ < 0) fd_ = listen_at(place, options.reuse_port, error);
    if (taken && fd_ >= 0)
      KEELSON_LOG(logger, kWarn, "port is already in use for IPv6; listening on IPv4 only",
                  {"address", base::join_host_port(listen.host, listen.port)});
  } else {
    fd_ = listen_at(place, options.reuse_port, error);
  }
  if (fd_ < 0) return where + error;
  place.size = sizeof place.address;
  getsockname(fd_, place.any(), &place.size);
  port_ = place.port();
  host_ = listen.host;
  return "";
}

std::string Listener::open_unix(const Listen& listen) {
  const std::string where = "listen unix " + listen.unix_path + ": ";
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (listen.unix_path.size() >= sizeof address.sun_path) return where + "bind: invalid argument";
  std::memcpy(address.sun_path, listen.unix_path.data(), listen.unix_path.size());
  fd_ = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd_ < 0) return where + "socket: " + base::errno_text(errno);
  ::unlink(listen.unix_path.c_str());  // left over by an earlier run, as etcd does
  // Nobody can connect before listen(), so the umask's mode is never in force.
  if (::bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      (listen.owner_only && ::chmod(listen.unix_path.c_str(), S_IRUSR | S_IWUSR) != 0) ||
      ::listen(fd_, kBacklog) != 0) {
    std::string error = where + "bind: " + base::errno_text(errno);
    close();
    return error;
  }
  unix_path_ = listen.unix_path;
  return "";
}

bool Listener::same_address(const Listen& listen) const {
  if (!listen.unix_path.empty() || !unix_path_.empty()) return listen.unix_path == unix_path_;
  return listen.port != 0 && listen.port == port_ && listen.host == host_;
}

void Listener::add(const Listen& listen, std::unique_ptr<TlsContext> tls) {
  Serves& serves = listen.tls ? tls_serves_ : plain_serves_;
  serves.grpc |= listen.grpc;
  serves.http |= listen.http;
  if (listen.tls)
    tls_ = std::move(tls);
  else
    plain_ = true;
}

}  // namespace keelson::transport
